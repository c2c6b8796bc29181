#include "textflag.h"

// func cpuFeatures() uint32
TEXT ·cpuFeatures(SB), NOSPLIT, $0-4
	MOVL $1, AX
	XORL CX, CX
	CPUID
	MOVL CX, ret+0(FP)
	RET

// FOLD multiplies the halves of lane by those of X4, and adds both products to the next 16 bytes.
#define FOLD(lane, offset) \
	MOVOU     offset(SI), X5; \
	MOVOA     lane, X6; \
	PCLMULQDQ $0x00, X4, lane; \
	PCLMULQDQ $0x11, X4, X6; \
	PXOR      X5, lane; \
	PXOR      X6, lane

// func foldWithCLMUL(block *[foldBytes]byte, factors *[2]uint64, data []byte)
TEXT ·foldWithCLMUL(SB), NOSPLIT, $0-40
	MOVQ  block+0(FP), AX
	MOVQ  factors+8(FP), BX
	MOVQ  data_base+16(FP), SI
	MOVQ  data_len+24(FP), DI
	ADDQ  SI, DI
	MOVOU 0(AX), X0
	MOVOU 16(AX), X1
	MOVOU 32(AX), X2
	MOVOU 48(AX), X3
	MOVOU (BX), X4

loop:
	FOLD(X0, 0)
	FOLD(X1, 16)
	FOLD(X2, 32)
	FOLD(X3, 48)
	ADDQ $64, SI
	CMPQ SI, DI
	JB   loop

	MOVOU X0, 0(AX)
	MOVOU X1, 16(AX)
	MOVOU X2, 32(AX)
	MOVOU X3, 48(AX)
	RET
