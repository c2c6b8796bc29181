package lua

import "strconv"

// maxLevels limits syntactic nesting, and so the Go stack of the parser. As in Lua 5.1, it also limits
// the targets of an assignment.
const maxLevels = 200

// maxHeight limits the operators, indexes and calls on a path of the syntax tree. The parser builds a
// chain such as a+a+a in a loop, but the generator takes about 1 kB of Go's stack for each link.
const maxHeight = 20_000

// The limits on a function's live local variables and on its upvalues.
const (
	maxVariables = 200
	maxUpvalues  = 60
)

// parser builds the syntax tree of a chunk.
type parser struct {
	lexer
	nodes        *nodes
	token, ahead token
	hasAhead     bool
	lastLine     int // the line of the previous token
	scope        *scope
	levels       int
	// height is that of the highest expression in the innermost chain so far.
	height int
}

// scope is the function that is being parsed.
type scope struct {
	function *function
	outer    *scope
	// visible starts in the spare capacity of outer.visible, which does not change meanwhile.
	visible []*variable
	loops   int
}

// parse returns the tree of a chunk, as a vararg function.
func parse(name, source string, nodes *nodes) *function {
	p := &parser{nodes: nodes, lexer: lexer{name: name, source: source, line: 1}}
	if len(source) > 0 && source[0] == '#' { // skip a shebang line
		for p.at < len(source) && source[p.at] != '\n' {
			p.at++
		}
	}
	main := nodes.functions.new(function{vararg: true})
	p.scope = &scope{function: main, visible: make([]*variable, 0, 8)}
	p.advance()
	main.body = p.block()
	p.expect(endToken)
	main.end = p.line
	return main
}

func (p *parser) advance() {
	p.lastLine = p.token.line
	if p.hasAhead {
		p.token, p.hasAhead = p.ahead, false
		return
	}
	p.next(&p.token)
}

// lookAhead returns the kind of the token after the current one.
func (p *parser) lookAhead() string {
	if !p.hasAhead {
		p.next(&p.ahead)
		p.hasAhead = true
	}
	return p.ahead.kind
}

func (p *parser) is(kind string) bool { return p.token.kind == kind }

// accept consumes the current token if it is of the given kind.
func (p *parser) accept(kind string) bool {
	if !p.is(kind) {
		return false
	}
	p.advance()
	return true
}

func (p *parser) syntaxErrorAtToken(message string) { p.fail(message, p.token.text) }

func (p *parser) expect(kind string) {
	if !p.accept(kind) {
		p.syntaxErrorAtToken("'" + kind + "' expected")
	}
}

// expectEnd consumes the token that closes a construct opened by begin on line.
func (p *parser) expectEnd(kind, begin string, line int) {
	if p.accept(kind) {
		return
	}
	if line == p.line {
		p.syntaxErrorAtToken("'" + kind + "' expected")
	}
	p.syntaxErrorAtToken("'" + kind + "' expected (to close '" + begin + "' at line " + strconv.Itoa(line) + ")")
}

func (p *parser) expectName() string {
	name := p.token.text
	p.expect(nameToken)
	return name
}

// enter starts a nesting level and checks the limit. Each call is paired with leave.
func (p *parser) enter() {
	p.levels++
	if p.levels > maxLevels {
		p.fail("chunk has too many syntax levels", "")
	}
}

func (p *parser) leave() { p.levels-- }

// beginChain starts an expression that is built from left to right. Its result is for endChain.
func (p *parser) beginChain() (outer int) {
	outer = p.height
	p.height = 0
	return outer
}

// extendChain counts a new node above those of the chain, and checks the limit.
func (p *parser) extendChain() {
	p.height++
	if p.height > maxHeight {
		p.limit(maxHeight, "operations in one chain")
	}
}

func (p *parser) endChain(outer int) { p.height = max(p.height, outer) }

// declare brings a new variable into scope.
func (p *parser) declare(name string) *variable {
	v := p.nodes.variables.new(variable{name: name})
	p.bringIntoScope(v)
	return v
}

func (p *parser) bringIntoScope(v *variable) {
	if len(p.scope.visible) >= maxVariables {
		p.limit(maxVariables, "local variables")
	}
	p.scope.visible = append(p.scope.visible, v)
}

func (p *parser) limit(most int, what string) {
	where := "main function"
	if line := p.scope.function.line; line > 0 {
		where = "function at line " + strconv.Itoa(line)
	}
	p.fail(where+" has more than "+strconv.Itoa(most)+" "+what, "")
}

// resolve resolves a name to a local, an upvalue or a global.
func (p *parser) resolve(name string) expression {
	if v := p.scope.local(name); v != nil {
		return localExpression{v}
	}
	if at := p.upvalue(p.scope, name); at >= 0 {
		return &upvalueExpression{at, name}
	}
	return p.nodes.globals.new(globalExpression{&String{text: name}, p.lastLine})
}

func (s *scope) local(name string) *variable {
	for i := len(s.visible) - 1; i >= 0; i-- {
		if s.visible[i].name == name {
			return s.visible[i]
		}
	}
	return nil
}

// upvalue returns the index of the named upvalue, adding it if necessary. It returns -1 if no
// enclosing function has such a variable.
func (p *parser) upvalue(s *scope, name string) int {
	for i := range s.function.upvalues {
		if s.function.upvalues[i].name == name {
			return i
		}
	}
	if s.outer == nil {
		return -1
	}
	c := capture{name: name, variable: s.outer.local(name)}
	if c.variable != nil {
		c.variable.captured = true
	} else if c.index = p.upvalue(s.outer, name); c.index < 0 {
		return -1
	}
	if len(s.function.upvalues) >= maxUpvalues {
		p.limit(maxUpvalues, "upvalues")
	}
	s.function.upvalues = append(s.function.upvalues, c)
	return len(s.function.upvalues) - 1
}

// endsBlock reports whether the current token ends a block.
func (p *parser) endsBlock() bool {
	switch p.token.kind {
	case "else", "elseif", "end", endToken, "until":
		return true
	}
	return false
}

// block parses statements in a new variable scope.
func (p *parser) block() []statement {
	visible := len(p.scope.visible)
	body := p.statements()
	p.scope.visible = p.scope.visible[:visible]
	return body
}

func (p *parser) statements() []statement {
	p.enter()
	defer p.leave()
	body := make([]statement, 0, 8)
	for !p.endsBlock() {
		last := p.is("return") || p.is("break")
		body = append(body, p.statement())
		p.accept(";")
		if last {
			break
		}
	}
	return p.nodes.statements.clone(body)
}

func (p *parser) loop() []statement {
	p.scope.loops++
	body := p.block()
	p.scope.loops--
	return body
}

func (p *parser) statement() statement {
	line := p.token.line
	switch p.token.kind {
	case "if":
		return p.ifStatement(line)
	case "while":
		p.advance()
		condition := p.expression()
		p.expect("do")
		body := p.loop()
		p.expectEnd("end", "while", line)
		return &whileStatement{condition, body, line}
	case "do":
		p.advance()
		body := p.block()
		p.expectEnd("end", "do", line)
		return &blockStatement{body}
	case "for":
		return p.forStatement(line)
	case "repeat":
		return p.repeatStatement(line)
	case "function":
		return p.functionStatement(line)
	case "local":
		p.advance()
		if p.accept("function") {
			v := p.declare(p.expectName())
			return &localFunctionStatement{v, p.functionBody(false, line), line}
		}
		return p.localStatement(line)
	case "return":
		p.advance()
		var values []expression
		if !p.endsBlock() && !p.is(";") {
			values = p.expressions()
		}
		return &returnStatement{values, line}
	case "break":
		p.advance()
		if p.scope.loops == 0 {
			p.syntaxErrorAtToken("no loop to break")
		}
		return &breakStatement{line}
	}
	return p.expressionStatement()
}

func (p *parser) ifStatement(line int) statement {
	s := &ifStatement{line: line}
	for {
		p.advance() // if, elseif
		s.conditions = append(s.conditions, p.expression())
		p.expect("then")
		s.bodies = append(s.bodies, p.block())
		if !p.is("elseif") {
			break
		}
	}
	if p.accept("else") {
		s.bodies = append(s.bodies, p.block())
	}
	p.expectEnd("end", "if", line)
	return s
}

func (p *parser) repeatStatement(line int) statement {
	p.advance()
	visible := len(p.scope.visible)
	p.scope.loops++
	body := p.statements()
	p.scope.loops--
	p.expectEnd("until", "repeat", line)
	condition := p.expression() // the body's variables are still in scope
	p.scope.visible = p.scope.visible[:visible]
	return &repeatStatement{body, condition, line}
}

func (p *parser) forStatement(line int) statement {
	p.advance()
	names := []string{p.expectName()}
	switch p.token.kind {
	case "=":
		return p.numericFor(names[0], line)
	case ",", "in":
	default:
		p.syntaxErrorAtToken("'=' or 'in' expected")
	}
	for p.accept(",") {
		names = append(names, p.expectName())
	}
	p.expect("in")
	s := &genericForStatement{values: p.expressions(), line: line}
	p.expect("do")
	visible := len(p.scope.visible)
	for _, name := range names {
		s.variables = append(s.variables, p.declare(name))
	}
	s.body = p.loop()
	p.scope.visible = p.scope.visible[:visible]
	p.expectEnd("end", "for", line)
	return s
}

func (p *parser) numericFor(name string, line int) statement {
	p.advance()
	s := &numericForStatement{start: p.expression(), line: line}
	p.expect(",")
	s.stop = p.expression()
	if p.accept(",") {
		s.step = p.expression()
	}
	p.expect("do")
	visible := len(p.scope.visible)
	s.variable = p.declare(name)
	s.body = p.loop()
	p.scope.visible = p.scope.visible[:visible]
	p.expectEnd("end", "for", line)
	return s
}

func (p *parser) functionStatement(line int) statement {
	p.advance()
	target := p.resolve(p.expectName())
	method := false
	outer := p.beginChain()
	for !method && (p.is(".") || p.is(":")) {
		method = p.is(":")
		p.advance()
		target = &indexExpression{target, p.nameConstant(), line}
		p.extendChain()
	}
	p.endChain(outer)
	body := functionExpression{p.functionBody(method, line)}
	return &assignStatement{[]expression{target}, []expression{body}, line}
}

// functionBody parses the parameters and the body of a function.
func (p *parser) functionBody(method bool, line int) *function {
	f := p.nodes.functions.new(function{line: line})
	p.scope = &scope{function: f, outer: p.scope, visible: p.scope.visible[len(p.scope.visible):]}
	if method {
		f.parameters = append(f.parameters, p.declare("self"))
	}
	p.expect("(")
	if !p.is(")") {
		for more := true; more; more = !f.vararg && p.accept(",") {
			p.parameter(f)
		}
	}
	p.expect(")")
	f.body = p.block()
	f.end = p.token.line
	p.scope = p.scope.outer
	p.expectEnd("end", "function", line)
	return f
}

// parameter parses one name, or "...".
func (p *parser) parameter(f *function) {
	switch {
	case p.accept("..."):
		f.vararg = true
		f.arg = p.declare("arg")
	case p.is(nameToken):
		f.parameters = append(f.parameters, p.declare(p.expectName()))
	default:
		p.syntaxErrorAtToken("<name> or '...' expected")
	}
}

func (p *parser) localStatement(line int) statement {
	names := []string{p.expectName()}
	for p.accept(",") {
		names = append(names, p.expectName())
	}
	s := &localStatement{line: line}
	if p.accept("=") {
		s.values = p.expressions()
	}
	for _, name := range names {
		s.variables = append(s.variables, p.declare(name))
	}
	return s
}

// expressionStatement parses a call or an assignment.
func (p *parser) expressionStatement() statement {
	first := p.suffixed()
	if call, ok := first.(*callExpression); ok {
		return callStatement{call}
	}
	targets := []expression{first}
	for p.accept(",") {
		if len(targets) == maxLevels {
			p.limit(maxLevels, "variables in assignment")
		}
		targets = append(targets, p.suffixed())
	}
	for _, target := range targets {
		switch target.(type) {
		case *callExpression, *groupedExpression:
			p.syntaxErrorAtToken("syntax error")
		}
	}
	p.expect("=")
	values := p.expressions()
	return &assignStatement{targets, values, p.lastLine}
}
