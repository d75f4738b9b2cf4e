/** Says in plain words what the places without a line of the program are. */
import { decimalBytesText } from '../../stack/base/text/quantities.ts'
import type { CopyProfile, ProfiledPlace } from './profile.ts'

/** Share of the payload from which a place is explained. */
const SHARE_EXPLAINED = 0.1
/** The start is named from this many copies per byte, or from this share of all copies if it shows in the figure. */
const START = { perByte: 0.05, share: 0.2, visible: 0.01 }
/** Payload below which the copies of a program's start distort the result. */
const SMALL_PAYLOAD_BYTES = 50_000_000

const NAMES = /^v8::internal::.*InternalizedString/
const COLLECTOR = /^v8::internal::(Scaveng|Evacuat|Heap::|MarkCompact)/
const MODULE_LOADER = /^node:internal\/(modules\/|deps\/(amaro|cjs-module-lexer))/

/** The first match counts. */
const EXPLANATIONS: readonly (readonly [name: RegExp, meaning: string])[] = [
  [/^Builtins_CreateTypedArray/, 'typed-array constructors, such as new Uint8Array(other)'],
  [/^Builtins_TypedArrayPrototype/, "a typed array's set or slice, called by Node itself or in a vm context"],
  [
    /^node::Buffer::Copy$/,
    'Node copies bytes into a new Buffer, as its HTTP parser does with each chunk of a body',
  ],
  [
    /^node::(StreamReadSlab|EmitToJSStreamListener)/,
    'Node moves a short read of a socket into a buffer of its size',
  ],
  [/^node::crypto::(NodeBIO|TLSWrap)|^(ssl3?|tls)_/, "TLS moves data between Node's buffers and OpenSSL's"],
  [/^node::http2::|^nghttp2_/, "Node's HTTP/2 moves data into or out of frames"],
  [/Blob|DataQueue/, 'a Blob is made or read'],
  [/Value(Des|S)erializer/, 'values are cloned, as for postMessage or structuredClone'],
  [/String::(WriteToFlat|.*Flatten)/, 'V8 joins the parts of a string that was built with + or a template'],
  [/^node::StringBytes|NewStringFrom|Utf8Decoder/, 'bytes are converted to text, or text to bytes'],
  [COLLECTOR, "V8's garbage collector moves objects and strings that are still in use"],
  [/^unattributed$/, 'code that V8 has optimized, most often new Uint8Array(other) or work on strings'],
]

/** @returns a heading and a line for each large place whose name says little; nothing if there is none */
export function explanationLines(
  places: readonly ProfiledPlace[],
  { payload, copiedBytes }: CopyProfile,
): string[] {
  const least = SHARE_EXPLAINED * (payload?.bytes ?? copiedBytes)
  const lines = places
    .filter(({ line, bytes }) => line === null && bytes >= least)
    .flatMap(({ name }) => {
      const [, explanation] = EXPLANATIONS.find(([pattern]) => pattern.test(name)) ?? []
      return explanation === undefined ? [] : `  ${name}: ${explanation}`
    })
  return lines.length === 0 ? [] : ['Places without a line:', ...new Set(lines)]
}

function startBytes(places: readonly ProfiledPlace[], housekeepingBytes: number): number {
  const sum = (isPart: (place: ProfiledPlace) => boolean): number =>
    places.filter(isPart).reduce((all, { bytes }) => all + bytes, 0)
  const code = sum(({ name, file }) => NAMES.test(name) || MODULE_LOADER.test(file ?? ''))
  const heap = sum(({ name }) => COLLECTOR.test(name))
  // A collector that moves more than was loaded and compiled is working on the program's data.
  return heap > code + housekeepingBytes ? code : code + heap
}

/** A note if the program's start is a notable part of the copies per byte. */
export function startLines({ payload, places, copiedBytes, housekeepingBytes = 0 }: CopyProfile): string[] {
  if (payload === null) return []
  const bytes = startBytes(places, housekeepingBytes)
  const perByte = bytes / payload.bytes
  if (perByte >= START.perByte || (perByte >= START.visible && bytes >= START.share * copiedBytes))
    return [
      `About ${perByte.toFixed(2)} copies per byte (${decimalBytesText(bytes)}) come from the program's start: loading modules, and V8's heap.\n` +
        'Use a larger payload to make that part smaller.',
    ]
  return payload.bytes < SMALL_PAYLOAD_BYTES
    ? ["With so little payload, the program's start adds much to these figures."]
    : []
}
