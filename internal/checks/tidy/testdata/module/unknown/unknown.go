// Package unknown is in no known folder.
package unknown // want dependency
