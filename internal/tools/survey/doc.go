// Package survey asks every node of a cluster about itself, and joins the answers with the newest
// configuration that any of them has. [Take] is the way in.
package survey
