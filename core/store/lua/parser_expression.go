package lua

// precedence returns the left and right binding power of a binary operator, or 0 for another token.
func precedence(kind string) (left, right int) {
	switch kind {
	case "or":
		return 1, 1
	case "and":
		return 2, 2
	case "<", ">", "<=", ">=", "~=", "==":
		return 3, 3
	case "..":
		return 5, 4
	case "+", "-":
		return 6, 6
	case "*", "/", "%":
		return 7, 7
	case "^":
		return 10, 9
	}
	return 0, 0
}

const unaryPrecedence = 8

func (p *parser) expressions() []expression {
	list := append(make([]expression, 0, 8), p.expression())
	for p.accept(",") {
		list = append(list, p.expression())
	}
	return p.nodes.expressions.clone(list)
}

func (p *parser) expression() expression { return p.operation(0) }

// operation parses an expression whose operators bind more tightly than limit.
func (p *parser) operation(limit int) expression {
	p.enter()
	defer p.leave()
	defer p.endChain(p.beginChain())
	var left expression
	switch p.token.kind {
	case "not", "-", "#":
		operator := p.token.kind
		p.advance()
		operand := p.operation(unaryPrecedence)
		left = negate(&unaryExpression{operator, operand, p.lastLine})
	default:
		left = p.simple()
	}
	for {
		operator := p.token.kind
		leftPower, rightPower := precedence(operator)
		if leftPower <= limit {
			return left
		}
		p.advance()
		right := p.operation(rightPower)
		// errors name the line where it ends
		left = p.nodes.operations.new(binaryExpression{operator, left, right, p.lastLine})
		p.extendChain()
	}
}

// negate folds the negation of a numeric constant.
//
// float: Lua numbers are doubles
func negate(e *unaryExpression) expression {
	if c, ok := e.operand.(*constantExpression); ok && e.operator == "-" && c.value.IsNumber() {
		return &constantExpression{Number(-c.value.num)}
	}
	return e
}

func (p *parser) simple() expression {
	var e expression
	switch p.token.kind {
	case numberToken:
		e = p.constant(Number(p.token.number)) //float: Lua numbers are doubles
	case stringToken:
		e = p.constant(Text(p.token.value))
	case "nil":
		e = p.constant(Nil)
	case "true":
		e = p.constant(True)
	case "false":
		e = p.constant(False)
	case "...":
		if !p.scope.function.vararg {
			p.syntaxErrorAtToken("cannot use '...' outside a vararg function")
		}
		p.scope.function.usesVararg = true
		e = &varargExpression{}
	case "{":
		return p.table()
	case "function":
		line := p.token.line
		p.advance()
		return functionExpression{p.functionBody(false, line)}
	default:
		return p.suffixed()
	}
	p.advance()
	return e
}

// primary parses a name, or an expression in parentheses.
func (p *parser) primary() expression {
	line := p.token.line
	switch {
	case p.is(nameToken):
		return p.resolve(p.expectName())
	case p.accept("("):
		inner := p.expression()
		p.expectEnd(")", "(", line)
		return &groupedExpression{inner}
	}
	p.syntaxErrorAtToken("unexpected symbol")
	return nil
}

// suffixed parses a primary expression followed by any indexes and calls.
func (p *parser) suffixed() expression {
	defer p.endChain(p.beginChain())
	e := p.primary()
	for {
		line := p.token.line
		switch p.token.kind {
		case ".":
			p.advance()
			name := p.nameConstant()
			e = p.nodes.indexes.new(indexExpression{e, name, p.lastLine})
		case "[":
			p.advance()
			key := p.expression()
			p.expect("]")
			e = p.nodes.indexes.new(indexExpression{e, key, p.lastLine})
		case ":":
			p.advance()
			name := &String{text: p.expectName()}
			e = p.nodes.calls.new(callExpression{function: e, method: name, args: p.arguments(), line: line})
		case "(", stringToken, "{":
			e = p.nodes.calls.new(callExpression{function: e, args: p.arguments(), line: line})
		default:
			return e
		}
		p.extendChain()
	}
}

func (p *parser) constant(value Value) expression {
	return p.nodes.constants.new(constantExpression{value})
}

func (p *parser) nameConstant() expression { return p.constant(Text(p.expectName())) }

func (p *parser) arguments() []expression {
	switch p.token.kind {
	case stringToken:
		argument := p.constant(Text(p.token.value))
		p.advance()
		return []expression{argument}
	case "{":
		return []expression{p.table()}
	case "(":
		line := p.token.line
		if line != p.lastLine {
			p.syntaxErrorAtToken("ambiguous syntax (function call x new statement)")
		}
		p.advance()
		if p.accept(")") {
			return nil
		}
		args := p.expressions()
		p.expectEnd(")", "(", line)
		return args
	}
	p.syntaxErrorAtToken("function arguments expected")
	return nil
}

func (p *parser) table() expression {
	t := &tableExpression{line: p.token.line}
	p.expect("{")
	for !p.is("}") {
		switch {
		case p.is(nameToken) && p.lookAhead() == "=":
			key := p.nameConstant()
			p.advance()
			t.fields = append(t.fields, tableField{key, p.expression(), len(t.elements)})
		case p.accept("["):
			key := p.expression()
			p.expect("]")
			p.expect("=")
			t.fields = append(t.fields, tableField{key, p.expression(), len(t.elements)})
		default:
			t.elements = append(t.elements, p.expression())
		}
		if !p.accept(",") && !p.accept(";") {
			break
		}
	}
	p.expectEnd("}", "{", t.line)
	return t
}
