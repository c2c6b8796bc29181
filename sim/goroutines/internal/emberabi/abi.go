// Package emberabi has the numbers and layouts on which the patched standard library and the
// simulated kernel agree. The overlay adds this file to that library as internal/emberabi.
//
// The two copies are different packages to the compiler, so every type is an alias. The runtime
// imports this one, so it has no code and no imports.
package emberabi

// A Request is a call of the kernel that is not a system call.
type Request = uint8

// The requests, with their arguments and results. A child can pass only a number or a text.
const (
	Exit         Request = iota + 1 // status
	Panic                           // value
	HandlerPanic                    // value, from which a server of net/http has recovered
	Unsupported                     // name
	Enter                           // function that takes the host
	Mark                            // name
	Inject                          // fault, as text
	Cleanup                         // function that was passed to t.Cleanup
	Report                          // a kind of report and its fields. The result is the number of the call, or 0.

	Address // The result is the host's.
	Lookup  // name. The result is nil, or a delay and then the addresses, of which a failure has none.
	Reverse // address. The result is its name, or nil.

	// A process that shares its address space has these in place of package variables.
	Getenv
	Setenv
	Unsetenv
	Clearenv
	Environ
	Notify
	StopNotify
	IgnoreSignals
	ResetSignals
	SignalIgnored

	// The runtime of a child asks these for its package os/signal.
	EnableSignal
	DisableSignal
	IgnoreSignal
	AwaitSignal

	// Package testing asks these in a child.
	SelectTest   // ID of the latest goroutine. The result is the only test to run, ListTests, AllTests or nil.
	ListTest     // name
	BeginTest    // name of a test or subtest. Unless the result is nil, it is left out.
	PauseTest    // name, in t.Parallel
	ResumeTest   // name
	EndTest      // name, and then " skipped" if it has skipped itself
	FailTest     // name
	Compete      // Goroutines have competed since the last of these requests.
	ReportOrders // OrderBytes, with a bit for each pair of sites that were visited in succession
	LogInTest    // a line that package testing keeps until the test ends
	// ReadStatistics tells the kernel that a child reads the runtime's figures. If the result is
	// nil, it gets constants.
	ReadStatistics
	// ReportNoChoice follows the tests if the seed has chosen nothing for them but switches.
	ReportNoChoice
)

// ListTests is the result of SelectTest that asks for the names of the tests, and runs none.
const ListTests = "*"

// AllTests is the result of SelectTest that leaves the choice to BeginTest. No example or fuzz
// target runs then.
const AllTests = "+"

// OrderBytes is the size of the argument of ReportOrders.
const OrderBytes = 4096

// Salts changes some kinds of a goroutine's random choices, and leaves those whose salt is 0.
type Salts = struct{ Selects, Numbers, Maps uint64 }

// The kinds of [Report], with their fields. The status 0 means that there is no reply.
const (
	HTTPSent     = "sent"     // method, scheme, host, URI, idempotency key, start of the body
	HTTPArrived  = "arrived"  // client's address, method, URI
	HTTPHandled  = "handled"  // call, status, start of the body
	HTTPReturned = "returned" // call, status, error
	CallServed   = "served"   // client's address, description

	FieldSeparator = "\x00"
)

// Requests to the poller travel as system calls with these numbers. Their arguments are the
// descriptor, the mode and a timeout.
const (
	PollOpen = 1<<16 + iota
	PollReset
	PollWait
	PollSetDeadline
	PollUnblock
)

// The ways in which a goroutine holds a lock. A goroutine that locks an RWMutex for writing first
// holds the Mutex inside it, which has the same address.
const (
	Mutex = iota + 1
	Reader
	Writer
)

// FirstGoroutine is added to the IDs of simulated goroutines. The runtime's own IDs, which are
// lower, depend on when the collector starts its workers.
const FirstGoroutine = 1_000_000

// CPUs is the number of CPUs of each host.
const CPUs = 4

// The kinds of [Switch].
const (
	Yield   = iota + 1 // the goroutine goes to the end of the run queue
	Hold               // it runs on when no other is runnable
	Delay              // it runs on after some virtual time
	Collect            // the garbage collector runs, and then the finalizers
	// Busy is no choice, and appears only in a log that describes: the goroutine has worked for so
	// long that virtual time passes.
	Busy
	// Select is never drawn. In a log it is a select with several ready cases, and in a list it makes
	// that select take another of them.
	Select
)

// The places at which a switch can happen.
const (
	InProgram = iota + 1 // a scheduling point in the program's own code
	InLibrary            // one in the standard library
	AtWake               // a goroutine that has been started or woken is about to run
	// AtAtomic is a function of sync/atomic, or one of its rarer methods, in the program's own code.
	// It is counted apart from InProgram, so that the switches which release 0.4.0 saved keep their
	// names.
	AtAtomic
	AtSelect // a select chooses its case
)

// A Switch is a departure from the default schedule, in which each goroutine runs until it blocks,
// in the order in which they became runnable.
type Switch = struct {
	// Name has NameBits bits. It depends on the goroutine's ancestry and on how far it has come,
	// but not on other goroutines, so it survives the removal of most other switches.
	Name  uint64
	Kind  int64
	Delay int64 // in nanoseconds
}

// NameBits is the size of Switch.Name.
const NameBits = 40

// Chances says how the switches of one step are drawn. Its chances are in parts per million.
type Chances = struct {
	// Program, Library and Wake are the chances of yielding at each place, and Hold is the share of
	// those switches that hold the goroutine instead.
	Program, Library, Wake, Hold uint64
	// ProgramDelay and WakeDelay are the chances of a delay. Its length has one of Doublings
	// equally likely magnitudes from ShortestDelay on, because a race may need a microsecond or a
	// timeout.
	ProgramDelay, WakeDelay  uint64
	ShortestDelay, Doublings uint64
	// Collect is the chance of a collection at a point of a program that has finalizers.
	Collect uint64
	// YieldPlaces and DelayPlaces, if not 0, confine yields and delays to that share of the places in
	// the code. Under a budget, each such place has only one delay.
	YieldPlaces, DelayPlaces uint64
	// Quiet is set for a step that draws nothing, and whose places do not count.
	Quiet bool
}

// Settings has what stays the same during a process.
type Settings = struct {
	// Name distinguishes the names of its switches from those of other processes.
	Name uint64
	// SpinLimit is the real CPU time, in nanoseconds, that it may use while virtual time stands
	// still.
	SpinLimit int64
	// DelayBudget, if not 0, limits the sum of the delays that it draws.
	DelayBudget int64
	// GoroutineSeed, if not 0, gives each goroutine its own random numbers, which other goroutines
	// then cannot shift. Otherwise the goroutines share those of the step.
	GoroutineSeed uint64
	Salts         Salts
	// Ends is set for a test, as opposed to a server. The chances at a place then fall with each
	// visit throughout the run.
	Ends bool
	// Log, if not 0, is the real descriptor to which it writes each switch, and Describes adds the
	// goroutine's stack. Package stacks has the format.
	Log       int32
	Describes bool
	// DescribesSelects adds the selects that had a choice to such a log.
	DescribesSelects bool
}

// The kernel and a child take turns: each sends one frame through a pipe, and waits for the
// other's. A frame is its own size, and then words of 64 bits and strings, each preceded by its
// length. A struct travels as a string. A stack is a function, a file and a line for each of its
// frames.
//
// The kernel's frame has any number of pokes and completions, and then one other command.
const (
	CommandPoke       = iota + 1 // address, bytes
	CommandComplete              // goroutine, kind, number, errno, text
	CommandPeek                  // address, size. The answer is the bytes.
	CommandRealCall              // number, six arguments. The answer is the result and the errno.
	CommandStack                 // The answer is the stack of the goroutine that has sent a call.
	CommandBegin                 // Settings, switches, tested package, function, number of variables to hide
	CommandStep                  // monotonic clock, wall clock, seed, Chances
	CommandResume                // monotonic clock. The step goes on, and a call blocks unless it was completed.
	CommandEnd                   // directory for coverage counters
	CommandGoroutines            // 1 to look for leaks. The answer describes the goroutines.
	CommandCollect               // The answer is 1 if finalizers wait for the next step.
)

// The child answers a step or a resumption with any number of posted calls, and then one other
// message. Each begins with the child's clock, and a goroutine is followed by its cause.
const (
	MessageIdle       = iota + 1 // deadline, number of places, 1 if goroutines have competed, stack of a goroutine that spins
	MessageSystemCall            // goroutine, number, six arguments, some bytes at each argument
	MessageRequest               // goroutine, request, kind, number, text
	MessagePosted                // a system call for which the child has not waited
)

// The kinds of a request's argument and result in a frame.
const (
	KindNothing = iota
	KindNumber
	KindText
)
