// Package standalone runs programs that know nothing of clusters against Ember's standalone mode.
// The section standalone of .ci/run installs them and sets these variables:
//
//	EMBERNODE         the server program
//	EMBER_PYTHON      a Python with Celery, Django and redis-py
//	EMBER_JAVASCRIPT  a copy of ../javascript in which "npm ci" has run
//
// The tests run in a network namespace of their own, so they need unshare, ip and nft. They
// have the build tag external.
package standalone
