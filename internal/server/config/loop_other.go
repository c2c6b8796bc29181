//go:build !linux

package config

// defaultLoop is how clients are served unless the configuration says otherwise.
const defaultLoop = LoopNet
