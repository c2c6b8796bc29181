// Package commands measures the CPU time and the longest stall of every data command, on several
// servers and at three sizes.
//
// rows.txt is the table of what it measures. A line "== a b" says that the following lines belong
// to the datasets a and b. A line that begins with "setup" builds the dataset, and any other is a
// row:
//
//	PREPARATION => COMMAND ; COMMAND
//
// The preparation is optional and is not measured. A row must leave the dataset about as it was, so
// it either undoes its change or works on the key w:$i, which is deleted afterwards. A command may
// have a prefix:
//
//	each       runs it once for each element
//	hundredth  runs it once for every hundred elements
//	clients    sends it on a new connection for every hundred elements, and ignores the replies
//	let NAME   stores its reply in $NAME
//
// The variables are:
//
//	$n, $h  the number of elements, and half of it
//	$e      the number of the element or client under a prefix, from 1
//	$x, $y  a longitude and a latitude for that element
//	$r      a pseudo-random element's number, the same in all commands of one run of the row
//	$i, $u  the number of that run, within its batch and among all runs
//	$NAME   the script that follows "--- NAME" in scripts.lua
//
// One client runs a row many times in one pipeline, so the figures hardly include system calls.
package commands
