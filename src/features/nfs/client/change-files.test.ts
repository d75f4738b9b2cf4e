import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ChangeFiles } from './change-files.ts'

const SERVER = 'nfs://10.0.0.1/data'
const CHANGE = { path: 'a', base: null, bytes: Buffer.from('months of work') }
let folder: string

beforeEach(() => {
  // Longer than the path of a socket may be.
  folder = mkdtempSync(join(tmpdir(), `putnext-${'long-'.repeat(30)}`))
})
afterEach(() => rmSync(folder, { recursive: true }))

describe('nfs-client/change-files', () => {
  it('changes stay with their program while it runs, and go to the next one', async () => {
    const first = await ChangeFiles.open(folder, SERVER)
    await first.put(CHANGE)
    const second = await ChangeFiles.open(folder, SERVER)
    expect(await second.adoptOrphans()).toEqual([])
    await first.close()
    expect(await second.adoptOrphans()).toEqual([{ ...CHANGE, server: SERVER }])
    await second.close()
  })

  it('who was killed has ended, whoever has the number of its process now', async () => {
    const ended = await ChangeFiles.open(folder, SERVER)
    await ended.put(CHANGE)
    await ended.close()
    const listen = `require('net').createServer().listen('dead.owner', () => console.log('ready'))`
    const killed = spawn(process.execPath, ['-e', listen], { cwd: folder })
    await once(killed.stdout, 'data')
    const [name] = readdirSync(folder).filter(each => each.endsWith('.change'))
    renameSync(join(folder, name!), join(folder, name!.replace(/^[^-]+/, 'dead')))
    const next = await ChangeFiles.open(folder, SERVER)
    expect(await next.adoptOrphans()).toEqual([])
    killed.kill('SIGKILL')
    await once(killed, 'exit')
    expect(await next.adoptOrphans()).toHaveLength(1)
    await next.close()
    expect(readdirSync(folder).filter(each => each.endsWith('.owner'))).toEqual([])
  })
})
