/** A node in real time for a check of the course. Its disk is in memory, since that of the host needs Linux. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { VirtualDisk } from '../lab/sim/disk.ts'
import { HostMachine } from '../stack/machine/host.ts'
import type { Incarnation } from '../stack/machine/machine.ts'
import { Node } from './node-class.ts'
import { checkNodeConfig } from './node-config.ts'

class ScratchMachine extends HostMachine {
  override beginLife(): Incarnation {
    const life = super.beginLife()
    const disk = new VirtualDisk(
      { now: () => this.clock.now(), setAlarm: (_, act) => setImmediate(act) },
      life.random,
    )
    return { ...life, disk: disk.mount() }
  }
}

/**
 * @param file - the keys of a node file, without `version` and `name`
 * @param use - also gets a temporary folder of the host, for files that the node reads as a program does
 */
export async function withScratchNode<T>(
  file: object,
  use: (node: Node, directory: string) => Promise<T>,
): Promise<T> {
  const config = checkNodeConfig({ version: 1, name: 'scratch', ...file })
  const node = await Node.start(config, { machine: new ScratchMachine(null) })
  node.loop.hold()
  const directory = mkdtempSync(join(tmpdir(), 'putnext-course-'))
  try {
    return await use(node, directory)
  } finally {
    await node.close()
    rmSync(directory, { recursive: true })
  }
}
