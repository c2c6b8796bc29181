package core

// Version is Ember's version. command.Version is the version of Redis that it emulates.
const Version = "0.2.0"
