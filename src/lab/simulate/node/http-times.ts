/** The places where Node's HTTP reads the real clock by itself: `Date` headers, deadlines of requests, and pings. */
import http2 from 'node:http2'
import type { ProgramIncarnation } from '../incarnation.ts'
import { interceptDateHeader, interceptRequestDeadlines } from '../internals.ts'
import type { Patches, Replacement, Untyped } from '../patches.ts'
import { uptimeMs } from './clocks.ts'

let cached = { second: Number.NaN, text: '' }

function httpDate(incarnation: ProgramIncarnation): string {
  const second = Math.floor(incarnation.machine.wallMs() / 1_000)
  if (second !== cached.second) cached = { second, text: new Date().toUTCString() }
  return cached.text
}

/** @param at - position of the headers among the arguments; the options follow them */
const withDate = (at: number): Replacement =>
  function (incarnation, args, original) {
    const [headers = {}, options] = args.slice(at)
    const isRaw = Array.isArray(headers)
    const names = isRaw
      ? headers.filter((_, i) => i % 2 === 0)
      : Object.keys(headers).filter(name => headers[name])
    if ((options?.sendDate ?? true) && !names.some(name => /^date$/i.test(name)))
      args[at] = isRaw
        ? Object.assign([...headers, 'date', httpDate(incarnation)], headers)
        : { ...headers, date: httpDate(incarnation) }
    args[at + 1] = { ...options, sendDate: false }
    return original.apply(this, args)
  }

/** Node sends the real time as the default payload, and reports the real round trip. */
const ping: Replacement = function (incarnation, args, original) {
  const callback = args.at(-1)
  if (typeof callback !== 'function') return original.apply(this, args)
  const sentMs = uptimeMs(incarnation)
  const payload = args.at(-2) ?? BigUint64Array.of(process.hrtime.bigint())
  return original.call(this, payload, (error: Error | null, _: number, echo: Buffer) =>
    error ? callback(error) : callback(null, uptimeMs(incarnation) - sentMs, echo),
  )
}

const HTTP2_REPLACEMENTS = {
  ping,
  respond: withDate(0),
  respondWithFile: withDate(1),
  respondWithFD: withDate(1),
}

export function patchHttpTimes(patches: Patches): void {
  interceptDateHeader(patches, httpDate)
  interceptRequestDeadlines(patches, uptimeMs)
  // Node does not export the classes of sessions and streams, so their first objects lead to them.
  const patched = new Set<object>()
  const patchClassOf = (object: Untyped): void => {
    const prototype = Object.getPrototypeOf(object)
    if (patched.has(prototype)) return
    patched.add(prototype)
    for (const [name, replacement] of Object.entries(HTTP2_REPLACEMENTS))
      patches.swap(prototype, name, replacement)
  }
  for (const name of ['createServer', 'createSecureServer', 'performServerHandshake', 'connect'])
    patches.swap(http2, name, (_, args, original) => {
      const created = original(...args)
      patchClassOf(created)
      if (name === 'connect') return created
      return created.prependOnceListener('session', patchClassOf).prependOnceListener('stream', patchClassOf)
    })
}
