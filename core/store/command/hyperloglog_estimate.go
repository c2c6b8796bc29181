package command

import "math"

// infiniteEstimate is what Redis returns for an infinite estimate. Only registers that a client
// wrote directly can produce one.
const infiniteEstimate = 1 << 63

// estimate returns the cardinality estimate, by algorithm 6 of Otmar Ertl, "New cardinality
// estimation algorithms for HyperLogLog sketches" (2017).
//
// float: the result is stored and must match Redis. It uses single IEEE operations, which are
// identical on every machine. The conversion around each product or quotient stops the compiler
// from fusing it with a sum
func (r *ranks) estimate() uint64 {
	const (
		registers = float64(registerCount)
		bias      = 0.721347520444481703680 // 1 / (2 ln 2)
	)
	z := float64(registers * ertlTau(float64((registers-float64(r[maxRank]))/registers)))
	for rank := maxRank - 1; rank >= 1; rank-- {
		z = float64((z + float64(r[rank])) * 0.5)
	}
	z += float64(registers * ertlSigma(float64(float64(r[0])/registers)))
	if z == 0 {
		return infiniteEstimate
	}
	return uint64(math.Round(float64(float64(bias*registers)*registers) / z))
}

// ertlSigma is x + Σ x^(2^k)·2^(k-1) for k ≥ 1: the correction for zero registers.
//
// float: see estimate
func ertlSigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	weight, sum, before := 1.0, x, -1.0
	for sum != before {
		before = sum
		x = float64(x * x)
		sum += float64(x * weight)
		weight += weight
	}
	return sum
}

// ertlTau is (1 - x - Σ (1-x^(2^-k))²·2^-k) / 3 for k ≥ 1: the correction for saturated registers.
//
// float: see estimate
func ertlTau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	weight, sum, before := 1.0, 1-x, -1.0
	for sum != before {
		before = sum
		x = math.Sqrt(x)
		weight = float64(weight * 0.5)
		sum -= float64(float64((1-x)*(1-x)) * weight)
	}
	return sum / 3
}
