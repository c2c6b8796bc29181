package acl

import "testing"

// FuzzFile checks that a file either changes nothing, or loads and survives ACL SAVE and ACL LOAD.
func FuzzFile(f *testing.F) {
	f.Add("user default on nopass ~* &* +@all\r\n\nuser app on >secret %R~a* +get +config|get (~b +set)\n")
	f.Add("user a #" + secretHash + " +select|0 ( &c )\nuser a\n")
	f.Add("user a (&b)) (~c)\t +select|0)\t +get)\n")
	f.Add("user a %R~* ~b %W~* (~c %RW~*)\n")
	f.Fuzz(func(t *testing.T, text string) {
		users := NewList(testCommands)
		before := users.Text()
		if err := users.Load("users.acl", text); err != nil {
			if users.Text() != before {
				t.Fatalf("a refused file has changed the users to %q", users.Text())
			}
			return
		}
		again := NewList(testCommands)
		if err := again.Load("users.acl", users.Text()); err != nil || again.Text() != users.Text() {
			t.Fatalf("%q is loaded as %q, %v", users.Text(), again.Text(), err)
		}
	})
}

func TestFileMayHaveComments(t *testing.T) {
	users := NewList(testCommands)
	if err := users.Load("users.acl", "# the shop's users\n  #user old on\nuser web on #"+secretHash+"\n"); err != nil {
		t.Fatal(err)
	}
	if users.Find("web") == nil || users.Find("old") != nil {
		t.Errorf("the users are %q", users.Text())
	}
}
