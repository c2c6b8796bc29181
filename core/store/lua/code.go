package lua

// opcode is the operation of an instruction. In the comments, R is a register and K a constant. RK
// is a register if the operand is non-negative, and otherwise the constant ^operand. A negative
// count is "open": it means all values up to the top of the stack.
type opcode uint8

const (
	opMove       opcode = iota // R(a) = RK(b)
	opNil                      // R(a) … R(b) = nil
	opBoolean                  // R(a) = b != 0, then jump to d unless d is 0
	opNewCell                  // R(a) = a new cell holding R(a)
	opGetCell                  // R(a) = the value in cell R(b)
	opSetCell                  // cell R(a) = RK(b)
	opGetUpvalue               // R(a) = upvalue b
	opSetUpvalue               // upvalue a = RK(b)
	opGetGlobal                // R(a) = global K(b)
	opSetGlobal                // global K(a) = RK(b)
	opGetField                 // R(a) = R(b)[K(c)], a string
	opGetIndex                 // R(a) = RK(b)[RK(c)]
	opSetIndex                 // RK(a)[RK(b)] = RK(c)
	opMethod                   // R(a), R(a+1) = RK(b)[K(c)], RK(b)
	opNewTable                 // R(a) = table with room for b elements and c fields
	opSetList                  // R(a)[d+1 …] = R(a+1) … R(a+b); b may be open
	opAdd                      // R(a) = RK(b) + RK(c), and so on
	opSubtract
	opMultiply
	opDivide
	opModulo
	opPower
	opNegate       // R(a) = -RK(b)
	opNot          // R(a) = not RK(b)
	opLength       // R(a) = #RK(b)
	opConcatenate  // R(a) = R(b) .. … .. R(c)
	opJump         // jump to d
	opTest         // jump to d if truth(RK(b)) == a
	opEqual        // jump to d if (RK(b) == RK(c)) == a
	opLess         // likewise for <
	opLessEqual    // likewise for <=
	opCall         // R(a) … = R(a)(R(a+1) … R(a+b)), c results; b, c may be open
	opTailCall     // return R(a)(R(a+1) … R(a+b))
	opReturn       // return R(a) … R(a+b-1); b may be open
	opClosure      // R(a) = function b
	opVararg       // R(a) … = b varargs; b may be open
	opArg          // R(a) = a table of the varargs, with their count in n
	opForPrepare   // R(a), R(a+1), R(a+2) are start, stop and step; jump to d
	opForLoop      // step R(a); unless past R(a+1), R(a+3) = R(a) and jump to d
	opForEach      // R(a+3) … = R(a)(R(a+1), R(a+2)), c results
	opForEachTest  // unless R(a+3) is nil, R(a+2) = R(a+3) and jump to d
	opInstructions // the number of opcodes
)

type instruction struct {
	op   opcode
	a    int32
	b, c int32
	d    int32
	// pc is the instruction's index. following is the next instruction, and target the one that a
	// jump leads to. They spare the interpreter the indexing and two processor registers.
	pc                int32
	following, target *instruction
	// name is the constant that opGetGlobal, opGetField and opMethod look up.
	name shortName
}

// proto is the compiled code of a function. It is immutable, so closures and machines can share it.
type proto struct {
	chunk      string // the chunk name in error messages
	code       []instruction
	lines      []int32 // the source line of each instruction
	constants  []Value
	functions  []*proto
	captures   []capturePlan
	parameters int
	vararg     bool
	registers  int
	line       int
	// names describe operands for error messages. They are sorted by instruction.
	names []operandName
	// loaded is set if a script has compiled the code, which then belongs to one machine.
	loaded *loadedChunk
}

// operandName describes an operand of the instruction at pc. maxLevels limits the operands of a
// concatenation, which has the most.
type operandName struct {
	pc      int32
	operand int16
	kind    nameKind
	name    string
}

// nameKind says what an operand's name refers to.
type nameKind uint8

const (
	unnamed nameKind = iota
	localName
	upvalueName
	globalName
	fieldName
	methodName
)

var nameKinds = [...]string{localName: "local", upvalueName: "upvalue", globalName: "global", fieldName: "field", methodName: "method"}

// capturePlan says where a new closure finds an upvalue: in a register of the enclosing function,
// or among that function's upvalues.
type capturePlan struct {
	fromRegister bool
	index        int
}
