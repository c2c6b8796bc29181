// Command cgo calls C.
package main

// static int answer(void) { return 42; }
import "C"

func main() { println(C.answer()) }
