// @module-tag heavy
/** The keeper and its child as real processes, while the centre is away. test/lab/upgrades has upgrades. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFailed, onTestFinished } from 'vitest'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { DiskImages } from '../../src/features/centre/managed/disk-images.ts'
import { tryShim } from '../../src/stack/host/shim.ts'
import { HostDisk } from '../../src/stack/machine/disk.ts'
import { answerAt, ask, isRunning, KeptProcess, MAIN, webPackage } from '../support/kept-process.ts'
import { until } from '../support/until.ts'

const why = existsSync(MAIN) && tryShim() !== null ? '' : ' [skipped: no native addon]'
const key = newSigningKey()

/** Starts a node whose good image has web 1. @param trial - start code of web 2, which is on trial */
async function start(trial: string | null): Promise<{ keeper: KeptProcess; folder: string }> {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-keeper-'))
  const images = await DiskImages.open(new HostDisk(null), join(folder, 'n.images'), [key])
  const values = { services: { own: { web: 'package:web' } } }
  for (const id of trial === null ? ['1'] : ['1', '2']) {
    const { release, archive } = await webPackage(key, id, id === '2' ? trial! : '')
    await images.add(release, archive)
    await images.begin({ id, values, local: [], packages: [release], onTrial: false, restart: 0 })
    if (id === '1') await images.confirm()
  }
  // The centre is away: its port drops each connection.
  const away = createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
  await once(away, 'listening')
  const address = `127.0.0.1:${(away.address() as AddressInfo).port}`
  const file = { version: 1, name: 'n', modules: { trusted: [publicKeyWord(key)] } }
  const centre = { address, catchUpMs: 0, takeBackMs: 3_600_000, hangMs: 3_600_000 }
  writeFileSync(join(folder, 'n.yaml'), `${JSON.stringify({ ...file, centre }, null, 2)}\n`)
  const keeper = await KeptProcess.start(folder, 'n.yaml')
  onTestFailed(() => console.error(keeper.log))
  onTestFinished(async () => {
    await keeper.end('SIGKILL')
    away.close()
    rmSync(folder, { recursive: true })
  })
  return { keeper, folder }
}

describe.skipIf(why !== '')(`a keeper's child${why}`, () => {
  it('is replaced if it crashes on trial, and dies with its keeper even in an endless loop', async () => {
    const { keeper } = await start('process.exit(0)')
    const { version, pid } = await answerAt(keeper.port)
    expect([version, pid === keeper.child.pid]).toEqual(['1', false])
    expect(keeper.log).toContain('keeper.went-back: to image 1: the node crashed with exit code 0')
    expect(JSON.parse(await keeper.ready)).toMatchObject({ name: 'n', pid: keeper.child.pid })
    void ask(keeper.port, 'loop')
    await keeper.logs('looping')
    await keeper.end('SIGKILL')
    await until(() => !isRunning(pid), 'the end of the child')
  })

  it('is restarted after a kill, and ends in order with its keeper', async () => {
    const { keeper, folder } = await start(null)
    const first = await answerAt(keeper.port)
    process.kill(first.pid, 'SIGKILL')
    const second = await answerAt(keeper.port, ({ pid }) => pid !== first.pid)
    expect(await keeper.end('SIGTERM')).toBe(0)
    expect([isRunning(second.pid), existsSync(join(folder, 'n.sock'))]).toEqual([false, false])
    expect(keeper.log.match(/ready: n/g)).toHaveLength(1)
  })
})
