/** The campus lab with a process and a namespace for each node: small, and before a release at twice its size. */
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { MAIN, readerEnvironment } from '../interop/guide/shell.ts'
import { sized } from '../support/run-size.ts'

const EXAMPLES = new URL('../../docs/examples/labs/', import.meta.url)
/** Nodes at each of the four sites. The example has 25. */
const AT_SITE = sized(3, 50)
const NODES = 4 * AT_SITE
const lacks = missing('shim', 'packet', 'namespaces', 'ip')

it.skipIf(lacks !== '')(
  titleWithSkipReason(`one centre configures ${NODES} nodes in namespaces`, lacks),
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
    const scaled = readFileSync(new URL('campus.yaml', EXAMPLES), 'utf8').replace(
      /n(\d+)\.\.(\d+)/g,
      (_, from, to) => `n${((from - 1) / 25) * AT_SITE + 1}..${(to / 25) * AT_SITE}`,
    )
    writeFileSync(join(cwd, 'campus.yaml'), scaled)
    copyFileSync(new URL('campus.pub', EXAMPLES), join(cwd, 'campus.pub'))

    putnext('lab up campus.yaml')
    expect(putnext(`centre status --nodes ${NODES} --wait 5m`)).toContain(
      `${NODES} present, ${NODES} healthy`,
    )
    putnext('config own-labels site')
    for (const site of ['library', 'physics', 'music', 'canteen'])
      expect(putnext(`config set site=${site} services.rpcbind=true --wait`)).toContain(
        `applied by ${AT_SITE} nodes`,
      )
    for (const name of ['n1', `n${2 * AT_SITE}`, `n${NODES}`])
      putnext(`rpc ping ${name} rpcbind 4 --node campus/hub --count 1`)
  },
)
