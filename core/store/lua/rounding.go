package lua

import "math"

// Go's powers and logarithms can be off by several units in the last place, and differ between
// platforms. Scripts see that when they truncate: math.floor(math.log10(1e15)) would be 14. The
// functions here compute with about 100 bits and round once, so they nearly always agree with C's.

// wide is the number high + low, where low is at most half a unit in the last place of high.
//
// float: IEEE operations and FMA are deterministic
type wide struct{ high, low float64 }

// float: constants, rounded by the compiler
var (
	ln2    = wide{math.Ln2, 2.3190468138462996e-17}
	log10e = wide{math.Log10E, 1.098319650216765e-17}
)

// normalized returns a + b, given that a has the greater magnitude or is 0.
//
// float: see wide
func normalized(a, b float64) wide {
	sum := a + b
	return wide{sum, b - (sum - a)}
}

// float: see wide
func (a wide) plus(b wide) wide {
	sum := a.high + b.high
	part := sum - a.high
	lost := (a.high - (sum - part)) + (b.high - part)
	return normalized(sum, lost+a.low+b.low)
}

// float: the conversion keeps the compiler from fusing the product with a later sum
func (a wide) times(b wide) wide {
	product := float64(a.high * b.high)
	lost := math.FMA(a.high, b.high, -product)
	return normalized(product, math.FMA(a.high, b.low, math.FMA(a.low, b.high, lost)))
}

// float: see wide
func (a wide) over(b wide) wide {
	quotient := a.high / b.high
	remainder := a.plus(b.times(wide{high: -quotient}))
	return normalized(quotient, remainder.high/b.high)
}

// expSeries has 1/k!, and atanhSeries has 1/(2k+1).
//
// float: see wide
var expSeries, atanhSeries = func() (exp, atanh [18]wide) {
	one := wide{high: 1}
	exp[0], atanh[0] = one, one
	for k := 1; k < len(exp); k++ {
		exp[k] = exp[k-1].over(wide{high: float64(k)})
		atanh[k] = one.over(wide{high: float64(2*k + 1)})
	}
	return exp, atanh
}()

// wideTerms is the number of terms of a series that need more than a double.
const wideTerms = 6

// polynomial evaluates a series at a small x.
//
// float: see wide
func polynomial(series *[18]wide, x wide) (sum wide) {
	for k := len(series) - 1; k >= wideTerms; k-- {
		sum.high = math.FMA(sum.high, x.high, series[k].high)
	}
	for k := wideTerms - 1; k >= 0; k-- {
		sum = sum.times(x).plus(series[k])
	}
	return sum
}

// wideLog returns the natural logarithm of a positive finite x.
//
// float: see wide
func wideLog(x float64) wide {
	fraction, exponent := math.Frexp(x)
	if fraction < math.Sqrt2/2 {
		fraction *= 2
		exponent--
	}
	// log(f) = 2 atanh((f-1)/(f+1))
	ratio := wide{high: fraction - 1}.over(wide{high: fraction}.plus(wide{high: 1}))
	atanh := ratio.times(polynomial(&atanhSeries, ratio.times(ratio)))
	return ln2.times(wide{high: float64(exponent)}).plus(atanh.plus(atanh))
}

// maxExponent exceeds the logarithm of every finite double and of its reciprocal.
const maxExponent = 750

// roundedExp returns e**x, if the magnitude of x is below maxExponent.
//
// float: see wide
func roundedExp(x wide) float64 {
	twos := math.Round(x.high / math.Ln2)
	rest := x.plus(ln2.times(wide{high: -twos}))
	return math.Ldexp(polynomial(&expSeries, rest).high, int(twos))
}

// isOrdinary reports whether x is positive and finite.
//
// float: see wide
func isOrdinary(x float64) bool { return x > 0 && x <= math.MaxFloat64 }

// float: see wide
func exponential(x float64) float64 {
	if math.Abs(x) < maxExponent {
		return roundedExp(wide{high: x})
	}
	return math.Exp(x)
}

// float: see wide
func logarithm(x float64) float64 {
	if isOrdinary(x) {
		return wideLog(x).high
	}
	return math.Log(x)
}

// float: see wide
func logarithm10(x float64) float64 {
	if isOrdinary(x) {
		return wideLog(x).times(log10e).high
	}
	return math.Log10(x)
}

// power returns x**y.
//
// float: see wide
func power(x, y float64) float64 {
	magnitude, whole := math.Abs(x), y == math.Trunc(y)
	if !isOrdinary(magnitude) || math.IsInf(y, 0) || (x < 0 && !whole) {
		return math.Pow(x, y)
	}
	if y == 0.5 {
		return math.Sqrt(x)
	}
	_, exponent := math.Frexp(x)
	cannotOverflow := math.Abs(y)*(math.Abs(float64(exponent))+1) < 900
	if whole && cannotOverflow {
		return wholePower(x, int(y))
	}
	log := wideLog(magnitude)
	if inRange := math.Abs(log.high*y) < maxExponent; !inRange {
		return math.Pow(x, y)
	}
	result := roundedExp(log.times(wide{high: y}))
	if x < 0 && math.Mod(y, 2) != 0 {
		return -result
	}
	return result
}

// wholePower returns x**n by repeated squaring, which is fast and is exact if the result can be.
//
// float: see wide
func wholePower(x float64, n int) float64 {
	result, square := wide{high: 1}, wide{high: x}
	for rest := max(n, -n); rest > 0; rest >>= 1 {
		if rest&1 != 0 {
			result = result.times(square)
		}
		if rest > 1 {
			square = square.times(square)
		}
	}
	if n < 0 {
		result = wide{high: 1}.over(result)
	}
	return result.high
}
