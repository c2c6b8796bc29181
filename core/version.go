package core

// Version is Ember's version. The setting redis-version is the version of Redis that it reports.
const Version = "0.9.0"
