package config

// defaultLoop is the default of the loop setting on this platform.
const defaultLoop = LoopEpoll
