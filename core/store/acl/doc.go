// Package acl implements Redis access control lists: which users may log in, and which commands,
// keys and channels each may use. It stores and evaluates the rules of ACL SETUSER. It is an
// implementation package and no API: its names can change in any release.
//
//	ACL SETUSER bob on >secret ~app:* &news +@read -keys (%W~log:* +append)
//	                └─ user ─┘ └───── root selector ─────┘ └── selector ──┘
//
// A command is allowed if a single selector allows the command and all of its keys and channels.
// See https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl/.
//
// The package knows only the commands passed to NewCommands. A User keeps its identity when its
// rules change, so a session can hold a pointer to it.
package acl
