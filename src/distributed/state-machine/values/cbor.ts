/** The numbers of CBOR (RFC 8949 §3), and the tags of IANA's registry that plain values need. */

export const UNSIGNED = 0
export const NEGATIVE = 1
export const BYTES = 2
export const TEXT = 3
export const ARRAY = 4
export const MAP = 5
export const TAG = 6

export const FALSE = 0xf4
export const TRUE = 0xf5
export const NULL = 0xf6
export const UNDEFINED = 0xf7
export const FLOAT16 = 0xf9
export const FLOAT32 = 0xfa
export const FLOAT64 = 0xfb

/** Seconds since 1970. */
export const TAG_DATE = 1
export const TAG_BIGINT = 2
export const TAG_NEGATIVE_BIGINT = 3
/** Numbers a value, so that {@link TAG_SHARED} can refer to it. */
export const TAG_SHAREABLE = 28
export const TAG_SHARED = 29
/** A hole in an array. */
export const TAG_ABSENT = 31
/** A byte string without this tag is a Buffer. */
export const TAG_UINT8_ARRAY = 64
export const TAG_SET = 258
/** A map without a tag is a plain object. */
export const TAG_MAP = 259
/** A string with a lone surrogate, which UTF-8 cannot hold. */
export const TAG_WTF8 = 273
/** A map whose keys are all text. It stands for an object without a prototype. */
export const TAG_DICTIONARY = 275
/** The number of a `Table`, whose rows are kept apart. It occurs only in states, and is not registered. */
export const TAG_TABLE = 0x7074_626c

/** Strings up to this length are faster in a loop than in a native call. */
export const SHORT_TEXT = 32
