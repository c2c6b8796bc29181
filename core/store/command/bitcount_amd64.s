#include "textflag.h"

// func cpuFeatures() uint32
TEXT ·cpuFeatures(SB), NOSPLIT, $0-4
	MOVL $1, AX
	XORL CX, CX
	CPUID
	MOVL CX, ret+0(FP)
	RET

// func countWithPOPCNT(text []byte) int
TEXT ·countWithPOPCNT(SB), NOSPLIT, $0-32
	MOVQ text_base+0(FP), SI
	MOVQ text_len+8(FP), DI
	ADDQ SI, DI
	XORL AX, AX
	PCALIGN $32

loop:
	POPCNTQ 0(SI), R8
	POPCNTQ 8(SI), R9
	POPCNTQ 16(SI), R10
	POPCNTQ 24(SI), R11
	ADDQ R9, R8 // only the last of these additions waits for the previous iteration
	ADDQ R11, R10
	ADDQ R10, R8
	ADDQ R8, AX
	ADDQ $32, SI
	CMPQ SI, DI
	JB loop
	MOVQ AX, ret+24(FP)
	RET
