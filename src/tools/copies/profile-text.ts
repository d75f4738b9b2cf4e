/** A profile as text for a terminal. */

import { counted, decimalBytesText } from '../../stack/base/text/quantities.ts'
import { explanationLines, startLines } from './explanations.ts'
import { hasBothEnds, hasSeveralHops, type ProfiledPayload } from './payload.ts'
import type { CopyProfile, ProfiledPlace } from './profile.ts'
import type { TrafficChannel } from './table.ts'
import { gapsInTotal, unseenLines } from './unseen.ts'

const PLACES_SHOWN = 15
/** Share of the payload below which a place has no line of its own. */
const SHARE_SHOWN = 0.005
const BAR_WIDTH = 10

/** Traffic of the kernel that shows forwarding: this many times the payload, and this many bytes more. */
const FORWARDED_TIMES = 3
const FORWARDED_BYTES = 1_000_000

const CHANNELS: Readonly<Record<TrafficChannel, string>> = {
  network: "the kernel's TCP and UDP sockets",
  unix: 'Unix sockets',
  device: 'TUN devices and packet sockets',
  relay: 'the relay of "putnext run"',
  putnext: "Putnext's sockets",
}

const total = (amounts: readonly { readonly bytes: number }[]): number =>
  amounts.reduce((sum, { bytes }) => sum + bytes, 0)

export function formatPlace({ kind, name, file, line, calledFrom }: ProfiledPlace, cwd: string): string {
  const shorten = (path: string): string => (path.startsWith(`${cwd}/`) ? path.slice(cwd.length + 1) : path)
  const caller = calledFrom === undefined ? '' : `, called from ${shorten(calledFrom)}`
  if (line === null) return name + caller
  if (kind === 'putnext') return `Putnext ${name}`
  return `${shorten(file!)}:${line}  ${name}${caller}`
}

function endsNotes(payload: ProfiledPayload, copiedBytes: number): string[] {
  if (!hasBothEnds(payload)) return []
  const both =
    'The command is both ends of a transfer, so the figures include the copies of sender and receiver.'
  if (!hasSeveralHops(payload)) return [both]
  const { oneHopBytes } = payload
  return [
    both,
    'It has several servers. If the same bytes pass each, as with a proxy, they count several times, and the figures',
    `are too low: with --bytes ${oneHopBytes}, each byte was copied ${(copiedBytes / oneHopBytes).toFixed(2)} times in user space.`,
  ]
}

/** What the copies of a profile were divided by, in one line, and then the notes on that number. */
export function payloadLines(profile: CopyProfile): string[] {
  const { payload, copiedBytes } = profile
  const forwarding = mostlyForwards(profile)
    ? ["Most traffic passed devices or tunnels, but no program's socket. Forwarded packets are no payload."]
    : []
  if (payload === null)
    return [
      'No socket carried data. For copies per byte, give the size of the payload with --bytes.',
      ...forwarding,
    ]
  const [bytes, sent, received] = [payload.bytes, payload.sentBytes, payload.receivedBytes].map(
    decimalBytesText,
  )
  const source =
    payload.source === 'given'
      ? 'as given by --bytes'
      : `seen on ${CHANNELS[payload.source]} (${sent} sent, ${received} received)`
  return [
    `The payload is ${bytes}, ${source}.`,
    ...endsNotes(payload, copiedBytes),
    ...forwarding,
    ...startLines(profile),
  ]
}

/** Headers, tunnels and retransmissions do not explain so much traffic beside the payload. */
function mostlyForwards({ payload, kernel }: CopyProfile): boolean {
  if (payload?.source === 'given') return false
  const most = Math.max(0, ...kernel.map(({ channel, bytes }) => (channel === 'relay' ? 0 : bytes)))
  return most > FORWARDED_BYTES + FORWARDED_TIMES * (payload?.bytes ?? 0)
}

function headline(profile: CopyProfile): string {
  const { payload, copiedBytes, kernel, uncounted, unseen } = profile
  const isLow = gapsInTotal(profile).length > 0
  if (payload === null)
    return `${isLow ? 'At least ' : ''}${decimalBytesText(copiedBytes)} were copied in user space.`
  const isKernelLow = uncounted.length > 0 || unseen.some(({ bytes }) => bytes !== null)
  const times = (bytes: number, isLeast: boolean): string =>
    `${isLeast ? 'at least ' : ''}${(bytes / payload.bytes).toFixed(2)} times`
  return `Each byte was copied ${times(copiedBytes, isLow)} in user space, and ${times(total(kernel), isKernelLow)} by the kernel.`
}

/** @param cwd - paths below this folder are shortened @param showsAll - list the small places too */
export function formatProfile(profile: CopyProfile, cwd: string, showsAll: boolean): string {
  const { payload, places, kernel, copiedBytes, housekeepingBytes = 0 } = profile
  const named = places.filter(({ kind }) => kind !== 'unattributed')
  const least = SHARE_SHOWN * (payload?.bytes ?? copiedBytes)
  const visible = showsAll ? named : named.slice(0, PLACES_SHOWN).filter(({ bytes }) => bytes >= least)
  const rest = named.slice(visible.length)
  const largest = Math.max(1, places[0]?.bytes ?? 0, kernel[0]?.bytes ?? 0, total(rest))
  const columns = (perByte: string, bytes: string, bar: string, text: string): string =>
    `${perByte.padStart(8)} ${bytes.padStart(9)}  ${bar.padEnd(BAR_WIDTH)}  ${text}`
  const row = (bytes: number, text: string, hasBar = true): string =>
    columns(
      payload === null ? '-' : (bytes / payload.bytes).toFixed(2),
      decimalBytesText(bytes),
      hasBar ? '█'.repeat(Math.round((BAR_WIDTH * bytes) / largest)) : '',
      text,
    )
  return [
    headline(profile),
    ...payloadLines(profile),
    '',
    columns('per byte', 'copied', '', 'place'),
    ...visible.map(place => row(place.bytes, formatPlace(place, cwd))),
    ...(rest.length > 0
      ? [row(total(rest), `${counted(rest.length, 'smaller place')} (see --verbose)`)]
      : []),
    row(copiedBytes - total(named), 'unattributed'),
    row(copiedBytes, `total in user space, in ${counted(profile.processes, 'process')}`, false),
    ...(housekeepingBytes > 0
      ? [row(housekeepingBytes, 'not in the total: housekeeping of V8 and Node, such as compiling', false)]
      : []),
    ...(kernel.length > 0 ? [''] : []),
    ...kernel.map(({ bytes, channel, direction }) =>
      row(bytes, `kernel: ${direction} on ${CHANNELS[channel].replace("the kernel's ", '')}`),
    ),
    '',
    ...explanationLines(places, profile),
    ...unseenLines(profile.unseen, profile.shortestBytes, cwd),
  ].join('\n')
}
