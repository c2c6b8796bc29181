package lua

import "math"

// random is the generator behind math.random. Like C's lrand48, it has 48 bits of state and returns
// the upper 31.
type random struct{ state uint64 }

const (
	randomBits  = 48
	randomRange = 1<<31 - 1
)

// Seed restarts the sequence of math.random.
func (r *random) Seed(seed uint32) { r.state = uint64(seed)<<16 | 0x330e }

func (r *random) next() int {
	r.state = (r.state*0x5deece66d + 0xb) & (1<<randomBits - 1)
	return int(r.state >> 17)
}

// openMath defines the math library.
//
// float: Lua numbers are doubles
func (m *Machine) openMath() {
	library := m.NewTable(0, 32)
	for _, f := range []struct {
		name string
		run  func(float64) float64
	}{
		{"abs", math.Abs}, {"acos", math.Acos}, {"asin", math.Asin}, {"atan", math.Atan}, {"ceil", math.Ceil}, {"cos", math.Cos}, {"cosh", math.Cosh},
		{"exp", exponential}, {"floor", math.Floor}, {"log", logarithm}, {"log10", logarithm10}, {"sin", math.Sin}, {"sinh", math.Sinh},
		{"sqrt", math.Sqrt}, {"tan", math.Tan}, {"tanh", math.Tanh},
		{"deg", func(x float64) float64 { return x / (math.Pi / 180) }}, {"rad", func(x float64) float64 { return x * (math.Pi / 180) }},
	} {
		run := f.run
		library.SetField(f.name, m.Builtin(func(c *Call) error {
			x := c.Number(1)
			return c.Return(Number(canonicalNaN(run(x), x, x)))
		}))
	}
	remainder := m.Builtin(func(c *Call) error {
		x, y := c.Number(1), c.Number(2)
		return c.Return(Number(canonicalNaN(math.Mod(x, y), x, y)))
	})
	library.SetField("fmod", remainder)
	library.SetField("mod", remainder)
	library.SetField("pi", Number(math.Pi))
	library.SetField("huge", Number(math.Inf(1)))
	m.Library(library, []Entry{
		{"atan2", func(c *Call) error { return c.Return(Number(math.Atan2(c.Number(1), c.Number(2)))) }},
		{"pow", func(c *Call) error { return c.Return(Number(calculate(opPower, c.Number(1), c.Number(2)))) }},
		{"frexp", func(c *Call) error {
			fraction, exponent := math.Frexp(c.Number(1))
			return c.Return(Number(fraction), Int(exponent))
		}},
		{"ldexp", func(c *Call) error { return c.Return(Number(math.Ldexp(c.Number(1), c.Int(2)))) }},
		{"modf", mathModf}, {"max", mathMax}, {"min", mathMin}, {"random", mathRandom},
		{"randomseed", func(c *Call) error { c.Machine.Seed(uint32(c.Int(1))); return nil }},
	})
	m.Globals.SetField("math", Value{ref: library})
}

// float: Lua numbers are doubles
func mathModf(c *Call) error {
	x := c.Number(1)
	if math.IsInf(x, 0) {
		return c.Return(Number(x), Number(math.Copysign(0, x)))
	}
	whole := math.Trunc(x)
	return c.Return(Number(whole), Number(math.Copysign(x-whole, x)))
}

// float: Lua numbers are doubles
func mathMax(c *Call) error {
	most := c.Number(1)
	for i := 2; i <= len(c.Args); i++ {
		if x := c.Number(i); x > most {
			most = x
		}
	}
	return c.Return(Number(most))
}

// float: Lua numbers are doubles
func mathMin(c *Call) error {
	least := c.Number(1)
	for i := 2; i <= len(c.Args); i++ {
		if x := c.Number(i); x < least {
			least = x
		}
	}
	return c.Return(Number(least))
}

// mathRandom returns a number in [0, 1), or an integer in [1, m] or [m, n].
//
// float: Lua numbers are doubles
func mathRandom(c *Call) error {
	drawn := float64(c.Machine.next()%randomRange) / randomRange
	low, high := 1, 0
	switch len(c.Args) {
	case 0:
		return c.Return(Number(drawn))
	case 1:
		high = c.Int(1)
	case 2:
		low, high = c.Int(1), c.Int(2)
	default:
		return c.Fail("wrong number of arguments")
	}
	if high < low {
		c.argumentFailed(len(c.Args), "interval is empty")
	}
	return c.Return(Number(math.Floor(float64(drawn*float64(high-low+1))) + float64(low)))
}
