#include "textflag.h"

// func countWithVPOPCNTQ(text []byte) int
TEXT ·countWithVPOPCNTQ(SB), NOSPLIT, $0-32
	MOVQ text_base+0(FP), SI
	MOVQ text_len+8(FP), DI
	ADDQ SI, DI
	VPXORQ Z0, Z0, Z0
	PCALIGN $32

loop:
	VPOPCNTQ 0(SI), Z1
	VPOPCNTQ 64(SI), Z2
	VPADDQ Z2, Z1, Z1
	VPADDQ Z1, Z0, Z0
	ADDQ $128, SI
	CMPQ SI, DI
	JB loop
	VEXTRACTI64X4 $1, Z0, Y1 // add up the eight sums
	VPADDQ Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDQ X1, X0, X0
	VPSRLDQ $8, X0, X1
	VPADDQ X1, X0, X0
	VMOVQ X0, AX
	VZEROUPPER
	MOVQ AX, ret+24(FP)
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
