package core

import "testing"

func TestLoadingAnACLFileClosesOnlyClientsThatLoseAccess(t *testing.T) {
	options, file := standaloneOptions(), &textFile{}
	options.UserFile = file
	h := standaloneHarness(t, options)
	connect := func(id ClientID, commands string) shardClient {
		h.open(id)
		c := shardClient{h, id}
		c.ask(commands)
		return c
	}
	const kept = "user app on >p ~* &* +@all\n"
	file.text = kept + "user narrowed on >p &* +@all\nuser deleted on >p +@all\nuser disabled on >p +@all"
	admin := connect(11, "ACL LOAD")
	subscriber, worker := connect(12, "AUTH app p, SUBSCRIBE news"), connect(13, "AUTH app p, BLPOP jobs 0")
	narrowed, deleted := connect(14, "AUTH narrowed p, SUBSCRIBE news"), connect(15, "AUTH deleted p")
	disabled := connect(16, "AUTH disabled p")

	file.text = kept + "user narrowed on >p &other +@all\nuser disabled off >p +@all"
	admin.expect("ACL LOAD, PUBLISH news hello, RPUSH jobs a", "+OK :1 :1")
	subscriber.expect("", "message news hello")
	worker.expect("", "jobs a")
	if !narrowed.closed() || !deleted.closed() || !disabled.closed() {
		t.Error("a client that has lost its channel or its user stays connected")
	}
}
