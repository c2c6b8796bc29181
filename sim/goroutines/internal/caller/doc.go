// Package caller gives the simulated kernel access to the program that has called it: the
// arguments of a system call, and the memory to which they point. A [Call] and an [Address] work in
// the same way whether the program shares the kernel's address space or runs in a child, a real
// process of its own.
//
// A [Link] is the kernel's half of the protocol with a child.
//
// # Pointers into the caller's stack
//
// In the kernel's address space, a call's arguments may point into the stack of the calling
// goroutine. The runtime corrects such pointers when the stack moves, but only those that are on
// the stack themselves. So never store a Call, an Address or the result of [Address.Read], and
// never pass one to an interface or a function value, because the compiler would then move what
// holds it to the heap.
package caller
