#include "textflag.h"

#define DENSE_BYTES 12288

// LOAD loads 32 registers into the vector y, four in the low 24 bits of each doubleword. x is the low
// half of y. The halves overlap in memory, so that nothing beyond the 24 bytes is read. Y15 must
// hold spread.
#define LOAD(from, x, y) \
	VMOVDQU 0(from), x; \
	VINSERTI128 $1, 8(from), y, y; \
	VPSHUFB Y15, y, y

// CONSTANT fills the vector y with a doubleword. x is the low half of y.
#define CONSTANT(value, x, y) \
	MOVL value, AX; \
	VMOVD AX, x; \
	VPBROADCASTD x, y

// RAISE sets the vector to to the greater of the registers of Y0 and Y1 that mask selects.
#define RAISE(mask, to) \
	VPAND mask, Y0, to; \
	VPAND mask, Y1, Y2; \
	VPMAXUD Y2, to, to

// spread moves every three bytes to a doubleword. The high half begins at its fifth byte.
DATA spread<>+0(SB)/8, $0x8005040380020100
DATA spread<>+8(SB)/8, $0x800b0a0980080706
DATA spread<>+16(SB)/8, $0x8009080780060504
DATA spread<>+24(SB)/8, $0x800f0e0d800c0b0a
GLOBL spread<>(SB), RODATA|NOPTR, $32

// gather is the inverse, except that the first four of the high half's bytes go to its end.
DATA gather<>+0(SB)/8, $0x0908060504020100
DATA gather<>+8(SB)/8, $0x808080800e0d0c0a
DATA gather<>+16(SB)/8, $0x0e0d0c0a09080605
DATA gather<>+24(SB)/8, $0x0402010080808080
GLOBL gather<>(SB), RODATA|NOPTR, $32

// func supportsAVX2() bool
TEXT ·supportsAVX2(SB), NOSPLIT, $0-1
	MOVB $0, ret+0(FP)
	MOVL $1, AX
	XORL CX, CX
	CPUID
	ANDL $0x18000000, CX // OSXSAVE and AVX, which imply leaf 7
	CMPL CX, $0x18000000
	JNE done
	XORL CX, CX
	XGETBV
	ANDL $6, AX // the XMM and YMM states
	CMPL AX, $6
	JNE done
	MOVL $7, AX
	XORL CX, CX
	CPUID
	BTL $5, BX
	SETCS ret+0(FP)

done:
	RET

// func raiseWithAVX2(own, other *denseRegisters)
TEXT ·raiseWithAVX2(SB), NOSPLIT, $0-16
	MOVQ own+0(FP), DI
	MOVQ other+8(FP), SI
	LEAQ DENSE_BYTES(SI), CX
	VMOVDQU spread<>(SB), Y15
	VMOVDQU gather<>(SB), Y14
	CONSTANT($0x00003f, X10, Y10)
	CONSTANT($0x000fc0, X11, Y11)
	CONSTANT($0x03f000, X12, Y12)
	CONSTANT($0xfc0000, X13, Y13)

loop:
	LOAD(DI, X0, Y0)
	LOAD(SI, X1, Y1)
	RAISE(Y10, Y3)
	RAISE(Y11, Y4)
	RAISE(Y12, Y5)
	RAISE(Y13, Y6)
	VPOR Y4, Y3, Y3
	VPOR Y6, Y5, Y5
	VPOR Y5, Y3, Y3
	VPSHUFB Y14, Y3, Y3
	VEXTRACTI128 $1, Y3, X4
	VPBLENDD $8, X4, X3, X3
	VMOVDQU X3, 0(DI)
	VMOVQ X4, 16(DI)
	ADDQ $24, DI
	ADDQ $24, SI
	CMPQ SI, CX
	JB loop
	VZEROUPPER
	RET

// func unpackWithAVX2(to *[16384]byte, from *denseRegisters) int
TEXT ·unpackWithAVX2(SB), NOSPLIT, $0-24
	MOVQ to+0(FP), DI
	MOVQ from+8(FP), SI
	LEAQ DENSE_BYTES(SI), CX
	VMOVDQU spread<>(SB), Y15
	CONSTANT($0x00000fff, X10, Y10)
	CONSTANT($0x0fff0000, X11, Y11)
	CONSTANT($0x003f003f, X12, Y12)
	CONSTANT($0x3f003f00, X13, Y13)
	XORL AX, AX

loop:
	LOAD(SI, X0, Y0)
	VPSLLD $4, Y0, Y1 // two registers to each word
	VPAND Y10, Y0, Y0
	VPAND Y11, Y1, Y1
	VPOR Y1, Y0, Y0
	VPSLLD $2, Y0, Y1 // one to each byte
	VPAND Y12, Y0, Y0
	VPAND Y13, Y1, Y1
	VPOR Y1, Y0, Y0
	VMOVDQU Y0, (DI)(AX*1)
	LEAQ 32(AX), DX
	VPTEST Y0, Y0
	CMOVQNE DX, AX // the next store replaces zeros
	ADDQ $24, SI
	CMPQ SI, CX
	JB loop
	VZEROUPPER
	MOVQ AX, ret+16(FP)
	RET
