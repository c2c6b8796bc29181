// Package late has the wrong tier. It is part of Ember's supported API.
package late // want tier
