package lua

// expression is a node of the syntax tree that has a value. A node that is only a pointer is stored
// by value, which needs no allocation, and any other by pointer. The same holds for statements.
type expression any

// The expression nodes. The parser resolves each name to a local, an upvalue or a global.
type (
	constantExpression struct{ value Value }
	varargExpression   struct{}
	localExpression    struct{ variable *variable }
	upvalueExpression  struct {
		index int
		name  string
	}
	globalExpression struct {
		name *String
		line int
	}
	indexExpression struct {
		object, key expression
		line        int
	}
	callExpression struct {
		function expression
		method   *String // set for object:method(…); function is then the object
		args     []expression
		line     int
	}
	functionExpression struct{ body *function }
	unaryExpression    struct {
		operator string
		operand  expression
		line     int
	}
	binaryExpression struct {
		operator    string
		left, right expression
		line        int
	}
	tableExpression struct {
		elements []expression
		fields   []tableField // in source order: see tableField.after
		line     int
	}
	// groupedExpression is a parenthesized expression, which is truncated to one value.
	groupedExpression struct{ inner expression }
)

// tableField is a keyed field of a table constructor. after is the number of list elements before
// it.
type tableField struct {
	key, value expression
	after      int
}

// variable is a local variable. If a nested function captures it, it lives in a cell that outlives
// its block.
type variable struct {
	name     string
	captured bool
	register int
}

// statement is a statement node of the syntax tree.
type statement any

type (
	localStatement struct {
		variables []*variable
		values    []expression
		line      int
	}
	localFunctionStatement struct {
		variable *variable
		body     *function
		line     int
	}
	assignStatement struct {
		targets, values []expression
		line            int
	}
	callStatement  struct{ call *callExpression }
	blockStatement struct{ body []statement }
	whileStatement struct {
		condition expression
		body      []statement
		line      int
	}
	repeatStatement struct {
		body      []statement
		condition expression
		line      int
	}
	ifStatement struct {
		conditions []expression
		bodies     [][]statement // one more than conditions if there is an else
		line       int
	}
	numericForStatement struct {
		variable          *variable
		start, stop, step expression
		body              []statement
		line              int
	}
	genericForStatement struct {
		variables []*variable
		values    []expression
		body      []statement
		line      int
	}
	returnStatement struct {
		values []expression
		line   int
	}
	breakStatement struct{ line int }
)

// function is the body of a function.
type function struct {
	parameters []*variable
	vararg     bool
	usesVararg bool
	// arg is the Lua 5.0 table of varargs. It is filled only if the function does not use "...".
	arg       *variable
	body      []statement
	upvalues  []capture
	line, end int
}

// capture says where a closure finds an upvalue: in a variable of the enclosing function, or among
// that function's upvalues.
type capture struct {
	name     string
	variable *variable
	index    int
}
