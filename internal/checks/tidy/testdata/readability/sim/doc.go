// Package sim simulates.
//
// It is part of Ember's supported API.
package sim // want tier
