// Package slots maps keys to the 16384 hash slots of a Redis cluster, and provides sets of slots.
// [Of], [HashTag], [Slot], [Range] and [Set] are part of Ember's supported API.
//
// A key's slot is CRC16(hash tag) mod 16384. The hash tag is the text between the first '{' and the
// first '}' after it. If there is no such pair, or it is empty, the whole key is hashed:
//
//	key                 hashed
//	user:1000           user:1000
//	{user:1000}.name    user:1000    the same slot, so usable in one multi-key command
//	a{}b                a{}b
//	{{x}}               {x
//
// The checksum is CRC-16/XMODEM (polynomial 0x1021, initial value 0, no reflection, no final XOR).
// github.com/sigurn/crc16 builds the tables. The loop here processes eight bytes at a time, because
// every key of every command needs a slot ("slicing by 8": Kounavis and Berry, "A Systematic
// Approach to Building High Performance, Software-based, CRC Generators", 2005).
//
// Source: the Redis Cluster specification, "Key distribution model" and "Hash tags".
package slots
