// Package linearizability checks whether a history of client operations is linearizable: whether
// the replies can be explained by executing the operations one at a time, each at some instant
// between its call and its return. It is part of Ember's supported API.
//
//	linearizability ───► linearizability/redis ───► linearizability/checker ◄─── your own model
//	 both in one          model of Redis commands     the search and its reports
//
// Package [checker] checks any object and knows nothing about Redis. Start there to check your own
// protocol. Package [redis] models Redis commands as such an object. This package re-exports the
// names of both for programs that check Redis histories: the reports of [Check] contain the
// commands as the caller passed them.
package linearizability
