/** Applies a lab file's clock and disk faults, and builds the event that ends a fault of any kind. */
import type { Random } from '../../stack/base/prng.ts'
import { rulesOf } from '../file/actions.ts'
import { readTimeMs } from '../file/events.ts'
import { findLink, type LabEvent, type Topology } from '../file/topology.ts'
import type { VirtualMachine } from './machine.ts'

/** Without options the clock is right again. */
export function skewClock(machine: VirtualMachine, options: LabEvent['options']): void {
  machine.clockSpeed = Number(options['speed'] ?? 1)
  machine.wallErrorMs = signedMs(options['wall'] ?? '0s')
}

function signedMs(text: string): number {
  const ms = readTimeMs(text.replace(/^[+-]/, ''))!
  return text.startsWith('-') ? -ms : ms
}

/** Without options the disk is healthy again. @param random - decides which operations fail */
export function spoilDisk({ disk }: VirtualMachine, options: LabEvent['options'], random: Random): void {
  const { settings, platter } = disk
  const share = Number.parseFloat(options['error'] ?? '0') / 100
  const stallMs = readTimeMs(options['stall'] ?? '0s')!
  settings.sizeBytes = options['full'] === undefined ? Number.POSITIVE_INFINITY : platter.bytes
  settings.fault =
    share + stallMs === 0
      ? null
      : () => {
          if (random.unit() < share) return { kind: 'error' }
          return stallMs > 0 ? { kind: 'stall', ms: random.unit() * stallMs } : null
        }
}

/** The event that undoes an event with a duration. Links return to the settings in the file. */
export function faultEnd({ action, targets, atMs, forMs }: LabEvent, topology: Topology): LabEvent {
  const end = { atMs: atMs + forMs!, targets: action === 'partition' ? [] : targets, options: {} }
  const impair = action === 'impair' ? findLink(topology, targets[0]!)!.impair : null
  // The `impair` module accepts the lab file's values unconverted, whether strings or numbers.
  return impair === null
    ? { ...end, action: rulesOf(action).undo! }
    : { ...end, action: 'impair', options: impair as LabEvent['options'] }
}
