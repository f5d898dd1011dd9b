#include "textflag.h"

TEXT ·used(SB), NOSPLIT, $0-8
	MOVD 8(g), R0
	MOVD RSP, R1
	SUB  R1, R0
	MOVD R0, ret+0(FP)
	RET

TEXT ·self(SB), NOSPLIT, $0-8
	MOVD g, ret+0(FP)
	RET
