/**
 * Distinguishes copies of the runtime's structures from those of a program's data, by the native function that makes
 * them. A function that is not listed here counts as copying data.
 */

/** V8's parser and compilers copy only code, whatever its length. */
const COMPILER =
  /^v8::internal::(compiler::|maglev::|baseline::|interpreter::|wasm::(?!memory_)|Zone|Parser|Scanner|LiteralBuffer|AstValue|Assembler|SourcePosition|AlignedCachedData|.*(Compile|CodeBuilder|Bytecode|Translation))/
/** V8 moves objects and tables, except in its functions for strings, JSON, buffers and clones. */
const ENGINE = /^(v8|cppgc|heap|absl)::/
const ENGINE_DATA = /String|Utf8|Json|Typed|ArrayBuffer|Value(Des|S)erializer|wasm::memory_|CopyChars|Uri::/
/** Its collector and its table of names handle strings too, but only to manage memory. */
const ENGINE_MEMORY = /^v8::internal::(Scaveng|Evacuat|Heap::|MarkCompact|StringTable|.*InternalizedString)/
/** The containers of C++, libuv's requests, URLs, Unicode's tables, Node's loader, and keys and certificates. */
const LIBRARIES =
  /^(std::|uv_|ada::|icu_|simdutf::.*validate|node::(modules|builtins|url)::|(ossl_)?(c2i_)?(ASN1|asn1|x509|X509|BN|bn)_|mem_(read|write)$|CRYPTO_(clear_realloc|strn?dup)$)/

/** @param isShort - the copy has less than 256 bytes. A longer string that the collector moves is the program's data. */
export function isHousekeeping(name: string, isShort: boolean): boolean {
  if (COMPILER.test(name)) return true
  if (!isShort) return false
  return ENGINE.test(name) ? ENGINE_MEMORY.test(name) || !ENGINE_DATA.test(name) : LIBRARIES.test(name)
}
