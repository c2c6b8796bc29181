package clientio

import "golang.org/x/sys/unix"

// pollHangUp is the event of poll(2) for a peer that has closed its sending side.
const pollHangUp = unix.POLLRDHUP
