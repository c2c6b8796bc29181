package command

import "math"

// This file computes distances on a sphere. Distances decide search results and are stored by
// STOREDIST, so they must be identical on every machine, which the trigonometric functions of
// package math are not. They are computed here in double-double arithmetic (over 100 bits) from
// single IEEE operations, and rounded once. A good C library nearly always returns the same result.

// earthRadius is in metres.
//
// float: coordinates are floating-point numbers
const earthRadius float64 = 6372797.560856

// pair is a double-double number: the sum of high and a correction that is below high's precision.
//
// float: see above
type pair struct{ high, low float64 }

// pairOf returns the exact sum of two numbers (Knuth's two-sum).
//
// float: see above
func pairOf(a, b float64) pair {
	sum := float64(a + b)
	part := float64(sum - a)
	return pair{sum, float64(float64(a-float64(sum-part)) + float64(b-part))}
}

// float: see above
func (p pair) plus(q pair) pair {
	sum := pairOf(p.high, q.high)
	return pairOf(sum.high, float64(sum.low+float64(p.low+q.low)))
}

// float: see above
func (p pair) times(q pair) pair {
	product := float64(p.high * q.high)
	rest := math.FMA(p.high, q.high, -product) // exact, on every machine
	return pairOf(product, float64(rest+float64(float64(p.high*q.low)+float64(p.low*q.high))))
}

// float: see above
func (p pair) negative() pair { return pair{-p.high, -p.low} }

// quotientOf returns a quotient of small integers.
//
// float: see above
func quotientOf(numerator, denominator int) pair {
	n, d := float64(numerator), float64(denominator)
	quotient := float64(n / d)
	rest := math.FMA(-quotient, d, n)
	return pairOf(quotient, float64(rest/d))
}

// halfPi is π/2.
//
// float: see above
var halfPi = pair{1.5707963267948966, 6.123233995736766e-17}

// sineRatios and arcsineRatios are the ratios of consecutive power series terms, without the factor
// x². The arcsine series is used only up to 1/2, where each term is less than a quarter of the
// previous one.
var sineRatios, arcsineRatios = seriesRatios()

func seriesRatios() (sine, arcsine []pair) {
	for n := 1; n <= 15; n++ {
		sine = append(sine, quotientOf(-1, 2*n*(2*n+1)))
	}
	for n := 1; n <= 40; n++ {
		arcsine = append(arcsine, quotientOf((2*n-1)*(2*n-1), 2*n*(2*n+1)))
	}
	return sine, arcsine
}

// series returns x·(1 + r₁x²·(1 + r₂x²·(…))).
//
// float: see above
func series(x pair, ratios []pair) pair {
	square, one := x.times(x), pair{high: 1}
	sum, terms := one, len(ratios)
	if _, exponent := math.Frexp(square.high); exponent < 0 { // leave out the terms below 2^-120
		terms = min(terms, 120/-exponent+1)
	}
	for i := terms - 1; i >= 0; i-- {
		sum = one.plus(square.times(ratios[i]).times(sum))
	}
	return x.times(sum)
}

// sine returns the sine of an angle between -π and π.
//
// float: see above
func sine(x float64) float64 {
	angle := pair{high: math.Abs(x)}
	if angle.high > halfPi.high {
		angle = halfPi.plus(halfPi).plus(angle.negative())
	}
	return math.Copysign(series(angle, sineRatios).high, x)
}

// cosine returns the cosine of an angle between -π/2 and π/2.
//
// float: see above
func cosine(x float64) float64 {
	return series(halfPi.plus(pair{high: -math.Abs(x)}), sineRatios).high
}

// arcsine returns the angle whose sine is x, which is between 0 and 1.
//
// float: see above
func arcsine(x float64) float64 {
	if x <= 0.5 {
		return series(pair{high: x}, arcsineRatios).high
	}
	// Use π/2 - 2·arcsine(√((1-x)/2)). The root is refined once, because it needs full precision.
	half := float64((1 - min(x, 1)) / 2)
	root := math.Sqrt(half)
	if root == 0 {
		return halfPi.high
	}
	rest := math.FMA(-root, root, half)
	angle := series(pairOf(root, float64(rest/float64(2*root))), arcsineRatios)
	return halfPi.plus(angle.plus(angle).negative()).high
}

// position is a point on earth, in degrees.
//
// float: see above
type position struct{ longitude, latitude float64 }

// float: see above
func radians(degrees float64) float64 { return float64(degrees * 0.017453292519943295769) }

// float: see above
func degrees(radians float64) float64 { return float64(radians / 0.017453292519943295769) }

// latitudeDistance returns the distance between two parallels, in metres.
//
// float: see above
func latitudeDistance(a, b float64) float64 {
	return float64(earthRadius * math.Abs(float64(radians(b)-radians(a))))
}

// distance returns the distance between two points in metres, by the haversine formula.
//
// float: see above
func (p position) distance(q position) float64 {
	across := sine(float64(float64(radians(q.longitude)-radians(p.longitude)) / 2))
	if across == 0 {
		return latitudeDistance(p.latitude, q.latitude)
	}
	along := sine(float64(float64(radians(q.latitude)-radians(p.latitude)) / 2))
	shrunk := float64(float64(float64(cosine(radians(p.latitude))*cosine(radians(q.latitude)))*across) * across)
	return float64(2 * earthRadius * arcsine(math.Sqrt(float64(float64(along*along)+shrunk))))
}
