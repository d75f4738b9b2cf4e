/** Events that act on one machine of a simulated lab: on its clock, its disk, or its modules. */

import { dirname, resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import type { Random } from '../../stack/base/prng.ts'
import { readTimeMs } from '../file/events/events.ts'
import { Player, type Plays } from '../player/player.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { CoreStage } from './core-stage.ts'
import type { DiskImage } from './disk-image.ts'
import type { VirtualMachine } from './machine.ts'

export async function diskOfKilled({ lab, world }: CoreStage, name: string): Promise<VirtualMachine['disk']> {
  await lab.killNode(name)
  return world.machine(name).disk
}

export class LabMachines extends Player<CoreStage> {
  readonly plays: Plays = {
    clock: event => {
      skewClock(this.machineOf(event), event.options)
      if ('speed' in event.options) this.stage.lab.noteSkew(event.targets[0]!)
    },
    disk: event => setDiskFault(this.machineOf(event), event.options, this.stage.random),
    'power-off': async ({ targets }) => (await diskOfKilled(this.stage, targets[0]!)).losePower(),
    backup: event => this.backups.set(event.targets[0]!, this.machineOf(event).disk.platter.copy()),
    restore: ({ targets }) => this.restore(targets[0]!),
    reload: event => this.reload(event),
  }
  /** Backups of disks, by node. */
  private readonly backups = new Map<string, DiskImage>()

  private machineOf({ targets }: LabEvent): VirtualMachine {
    return this.world.machine(targets[0]!)
  }

  private async restore(name: string): Promise<void> {
    const backup = this.backups.get(name)
    if (backup === undefined) throw new StackError('ERR_NOT_FOUND', `there is no backup of ${name}`)
    const { platter } = await diskOfKilled(this.stage, name)
    platter.restore(backup)
  }

  /** Replaces a node's running modules by those of a file. Virtual time stands still meanwhile. */
  private async reload({ targets, options: { file = '' }, directory = '.' }: LabEvent): Promise<void> {
    const node = this.lab.node(targets[0]!)
    const path = resolve(directory, file)
    const { disk } = this.world.machine(node.name)
    // A node that runs only signed code writes the version to its disk.
    disk.isInstant = true
    const text = await this.world.still(node.reloadModules(path)).then(
      () => `runs ${file}`,
      error => `refuses ${file}: ${(error as Error).message.replaceAll(`${dirname(path)}/`, '')}`,
    )
    disk.isInstant = false
    this.log(`${node.name} ${text}`)
  }
}

/** Without options the clock is right again. */
function skewClock(machine: VirtualMachine, options: LabEvent['options']): void {
  machine.clockSpeed = Number(options['speed'] ?? 1)
  machine.wallErrorMs = signedMs(options['wall'] ?? '0s')
}

function signedMs(text: string): number {
  const ms = readTimeMs(text.replace(/^[+-]/, ''))!
  return text.startsWith('-') ? -ms : ms
}

/** Without options the disk is healthy again. @param random - decides which operations fail */
export function setDiskFault({ disk }: VirtualMachine, options: LabEvent['options'], random: Random): void {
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
