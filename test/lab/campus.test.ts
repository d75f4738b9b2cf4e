/** The campus lab at twice its size, with a process and a namespace for each node. */
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { missing, titled } from '../../src/host/testing/requirements.ts'
import { MAIN, readerEnvironment } from '../interop/guide-shell.ts'

const EXAMPLES = new URL('../../docs/examples/labs/', import.meta.url)
const lacks = missing('shim', 'packet', 'namespaces', 'ip')

it.skipIf(lacks !== '')(
  titled('one centre configures 200 nodes in namespaces', lacks),
  { timeout: 1_200_000 },
  () => {
    const cwd = mkdtempSync(join(tmpdir(), 'putnext-campus-'))
    const env = { ...readerEnvironment(cwd), PUTNEXT_TICKET_DIR: 'none' }
    const putnext = (line: string): string => {
      const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...line.split(' ')], {
        cwd,
        env,
        encoding: 'utf8',
      })
      expect(status, `${line}: ${stdout}${stderr}`).toBe(0)
      return stdout
    }
    onTestFinished(() => {
      spawnSync(process.execPath, [MAIN, 'lab', 'down', 'campus'], { cwd, env })
      rmSync(cwd, { recursive: true, force: true })
    })
    const doubled = readFileSync(new URL('campus.yaml', EXAMPLES), 'utf8').replace(
      /n(\d+)\.\.(\d+)/g,
      (_, from, to) => `n${2 * from - 1}..${2 * to}`,
    )
    writeFileSync(join(cwd, 'campus.yaml'), doubled)
    copyFileSync(new URL('campus.pub', EXAMPLES), join(cwd, 'campus.pub'))

    putnext('lab up campus.yaml')
    expect(putnext('centre status --nodes 200 --wait 5m')).toContain('200 present, 200 as they should be')
    putnext('config own-labels site')
    for (const site of ['library', 'physics', 'music', 'canteen'])
      expect(putnext(`config set site=${site} services.rpcbind=true --wait`)).toContain('applied by 50 nodes')
    for (const name of ['n1', 'n77', 'n200'])
      putnext(`rpc ping ${name} rpcbind 4 --node campus/hub --count 1`)
  },
)
