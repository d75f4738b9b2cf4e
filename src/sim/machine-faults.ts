/** The machine faults of a lab file: power loss, pauses, bad clocks and bad disks. */
import type { Random } from '../base/prng.ts'
import { readTimeMs } from '../lab/events.ts'
import { findLink, type LabAction, type LabEvent, type Topology } from '../lab/topology.ts'
import type { VirtualMachine } from './machine.ts'

const ACTIONS = ['pause', 'continue', 'clock', 'disk'] as const
type MachineAction = (typeof ACTIONS)[number]

export const isOfMachine = (event: LabEvent): event is LabEvent & { action: MachineAction } =>
  (ACTIONS as readonly LabAction[]).includes(event.action)

/** @param random - decides which operations of a disk fail */
export function playOnMachine(
  machine: VirtualMachine,
  { action, options }: LabEvent & { action: MachineAction },
  random: Random,
): void {
  if (action === 'clock') {
    machine.clockSpeed = Number(options['speed'] ?? 1)
    machine.wallErrorMs = signedMs(options['wall'] ?? '0s')
  } else if (action === 'disk') spoilDisk(machine, options, random)
  else machine.isPaused = action === 'pause'
}

function signedMs(text: string): number {
  const ms = readTimeMs(text.replace(/^[+-]/, ''))!
  return text.startsWith('-') ? -ms : ms
}

/** Without options the disk is healthy again. */
function spoilDisk({ disk }: VirtualMachine, options: LabEvent['options'], random: Random): void {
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

const OPPOSITES: Partial<Record<LabAction, LabAction>> = {
  cut: 'join',
  partition: 'heal',
  kill: 'start',
  stop: 'start',
  'power-off': 'start',
  rot: 'start',
  restore: 'start',
  pause: 'continue',
  clock: 'clock',
  disk: 'disk',
}

/** The event that undoes an event with a duration. Links return to the settings in the file. */
export function faultEnd({ action, targets, atMs, forMs }: LabEvent, topology: Topology): LabEvent {
  const end = { atMs: atMs + forMs!, targets: action === 'partition' ? [] : targets, options: {} }
  if (action !== 'impair') return { ...end, action: OPPOSITES[action]! }
  const impair = findLink(topology, targets[0]!)!.impair
  // The module reads what a file says, texts or numbers.
  return impair === null
    ? { ...end, action: 'clear' }
    : { ...end, action: 'impair', options: impair as LabEvent['options'] }
}
