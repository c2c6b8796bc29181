package clientio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These system calls are on the path of every request. They use RawSyscall to bypass the Go
// scheduler, which is safe because the sockets are non-blocking. Unlike read and write, recvfrom
// and sendto skip the checks of the kernel's file layer.

// receive reads without blocking.
func receive(socket int, p []byte) (int, socketState) {
	for {
		n, _, err := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			return 0, socketBusy
		case err != 0 || n == 0:
			return 0, socketEnded
		default:
			return int(n), socketReady
		}
	}
}

// transmit writes as much as the socket accepts without blocking.
func transmit(socket int, p []byte) (int, socketState) {
	for {
		n, _, err := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(socket), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0)
		if err != unix.EINTR {
			return sendResult(n, err)
		}
	}
}

// maxPieces limits the chunks that one system call writes.
const maxPieces = 64

// transmitQueue is transmit for the leading chunks of a queue, which it does not change. offered is
// their size.
func transmitQueue(socket int, q *outputQueue) (n, offered int, state socketState) {
	first := q.first()
	if len(q.chunks) == 1 || len(first) >= maxWrite {
		n, state = transmit(socket, first)
		return n, len(first), state
	}
	var pieces [maxPieces]unix.Iovec
	count := 0
	for ; count < min(len(q.chunks), maxPieces) && offered < maxWrite; count++ {
		chunk := q.chunks[count]
		if count == 0 {
			chunk = first
		}
		pieces[count].Base = unsafe.SliceData(chunk)
		pieces[count].SetLen(len(chunk))
		offered += len(chunk)
	}
	message := unix.Msghdr{Iov: &pieces[0]}
	message.SetIovlen(count)
	for {
		n, _, err := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(socket), uintptr(unsafe.Pointer(&message)), unix.MSG_NOSIGNAL)
		if err != unix.EINTR {
			sent, state := sendResult(n, err)
			return sent, offered, state
		}
	}
}

// sendResult interprets the results of a system call that sends.
func sendResult(n uintptr, err unix.Errno) (int, socketState) {
	switch err {
	case 0:
		return int(n), socketReady
	case unix.EAGAIN:
		return 0, socketBusy
	}
	return 0, socketEnded
}
