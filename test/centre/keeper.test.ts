// @module-tag short
/** The keeper's decisions, in virtual time. Its lives are scripts, so each failure comes at a known moment. */
import { describe, expect, it } from 'vitest'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { DiskImages } from '../../src/features/centre/managed/disk-images.ts'
import { NodeSupervisor, type RunControl } from '../../src/features/centre/managed/keeper.ts'
import { makePackage } from '../../src/features/centre/service/package/release.ts'
import type { Assignment } from '../../src/features/centre/service/protocol/messages.ts'
import { EventLog } from '../../src/node/base/event-log.ts'
import { StackError } from '../../src/stack/base/errors.ts'

const key = newSigningKey()
const config = checkNodeConfig({
  ...{ version: 1, name: 'n', arena: { size: '1MiB' } },
  centre: { address: '10.0.0.1', trusted: [publicKeyWord(key)], catchUpMs: 1_000, takeBackMs: 2_000 },
})
const image = (id: string, more: Partial<Assignment> = {}): Assignment => ({
  ...{ id, values: {}, local: [], packages: [], onTrial: false, restart: 0 },
  ...more,
})

type Script = (images: DiskImages, control: RunControl) => Promise<void>

const crash: Script = async (_, control) => {
  control.started()
  throw new Error('crashed')
}
const failToStart: Script = () => Promise.reject(new Error('no start'))
const wait: Script = (_, control) =>
  new Promise(resolve => control.stop.addEventListener('abort', () => resolve()))
/** Confirms the image `a`, and restarts into `next` on trial. */
const moveTo =
  (next: Assignment | null): Script =>
  async (images, control) => {
    control.started()
    await images.begin(image('a'))
    await images.confirm()
    if (next !== null) await images.begin(next)
    control.restart('asked')
  }

/** @returns for each life its start in whole quarters of a second, its image, and the failure that it reports */
async function lives(...scripts: Script[]): Promise<string[]> {
  const world = new World()
  const machine = world.machine('n')
  const seen: string[] = []
  const live: Script = async (images, control) => {
    const { current, failure } = images
    const seconds = Math.floor(world.nowMs / 250) / 4
    seen.push(
      `${seconds} ${current?.id ?? 'own'}${failure === null ? '' : ` (${failure.id}: ${failure.reason})`}`,
    )
    await scripts[seen.length - 1]?.(images, control)
  }
  const place = { machine, disk: machine.disk.share(), events: new EventLog(), config, directory: '/', live }
  await world.until(new NodeSupervisor(place, new AbortController().signal).run())
  return seen
}

describe('the keeper', () => {
  it.each([
    [failToStart, '0 a (b: no start)'],
    [crash, '0 a (b: crashed)'],
    [wait, '5 a (b: the node did not reach the centre within 5 s)'],
  ])('goes back from an image on trial (%#)', async (script, last) => {
    expect(await lives(moveTo(image('b')), script)).toEqual(['0 own', '0 b', last])
  })

  it.each<[string, Script]>([
    ['cut-off', wait],
    ['other', crash],
    ['other', () => Promise.reject(new StackError('ERR_TIMED_OUT', 'a service did not reach the centre'))],
  ])('stores the code %s beside the reason (%#)', async (code, script) => {
    const codes: unknown[] = []
    await lives(moveTo(image('b')), script, async ({ failure }) => void codes.push(failure?.code))
    expect(codes).toEqual([code])
  })

  it('goes back from a confirmed image whose upgrade is still on trial', async () => {
    const { release, archive } = await makePackage(
      { kind: 'service', name: 'web', version: '1', files: { 'a.js': '' } },
      key,
    )
    const upgrade: Script = async (images, control) => {
      await images.add(release, archive)
      await images.begin(image('b', { packages: [release], onTrial: true }))
      await images.confirm()
      await crash(images, control)
    }
    expect((await lives(moveTo(null), upgrade)).at(-1)).toBe('0 a (b: crashed)')
  })

  it('restarts a good image after pauses that double up to 30 s', async () => {
    const seconds = [0, 0.25, 0.75, 1.75, 3.75, 7.75, 15.75, 31.75, 61.75, 91.75]
    const seen = await lives(moveTo(null), ...Array<Script>(9).fill(crash))
    expect(seen.slice(1)).toEqual(seconds.map(at => `${at} a`))
  })

  it('starts from the own file if a good image does not start, and keeps the image', async () => {
    const seen = await lives(moveTo(null), ...Array<Script>(5).fill(failToStart), crash)
    expect(seen.slice(-3)).toEqual(['3.75 a', '3.75 own (a: no start)', '7.75 a'])
  })

  it('reports the newer failure while it has set an image aside, so that it is not sent again', async () => {
    const seen = await lives(moveTo(image('b')), ...Array<Script>(6).fill(failToStart))
    expect(seen.at(-1)).toBe('3.75 own (b: no start)')
  })

  it('does not return into an upgrade if the way out of it fails', async () => {
    const { release, archive } = await makePackage(
      { kind: 'service', name: 'web', version: '1', files: { 'a.js': '' } },
      key,
    )
    const upgradeAndBack: Script = async (images, control) => {
      await images.add(release, archive)
      await images.begin(image('b', { packages: [release], onTrial: true }))
      await images.confirm()
      await images.begin(image('c'))
      control.restart('asked')
    }
    expect((await lives(moveTo(null), upgradeAndBack, failToStart)).at(-1)).toBe('0 a (c: no start)')
  })

  it('fails if the own file has never started', async () => {
    await expect(lives(failToStart)).rejects.toThrow('no start')
  })
})

describe('a managed node in a World', () => {
  it('comes back after a crash, but not after a kill or a power loss', async () => {
    const world = new World()
    const first = await world.start(config)
    await world.crash('n')
    expect(world.nodes).toEqual([])
    await world.run(1_000)
    expect(world.node('n').life).not.toBe(first.life)
    for (const end of ['kill', 'losePower', 'stop'] as const)
      for (const isBetweenLives of [false, true]) {
        if (isBetweenLives) await world.crash('n')
        await world[end]('n')
        await world.run(60_000)
        expect(world.nodes).toEqual([])
        await world.start(config)
      }
    await world.end()
  })
})
