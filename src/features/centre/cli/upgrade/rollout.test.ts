// @module-tag long
/** The `putnext upgrade` commands, against a lab in this process. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { until } from '../../../../../test/support/until.ts'
import { publicKeyWord } from '../../../../distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../../../distributed/trust/signatures/secret-key.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { makePackage } from '../../service/package/release.ts'

const key = newSigningKey()
const LAB = `version: 1
name: up
mode: inproc
centre: { nodes: c, trusted: [${publicKeyWord(key)}], directory: images }
nodes:
  c: { services: { store: { directory: data }, centre: true } }
  web1: { labels: { role: web } }
  web2: { labels: { role: web } }
  desk: {}
links: [c -- web1, c -- web2, c -- desk]
`
const example = (file: string): Buffer =>
  readFileSync(new URL(`../../../../../docs/examples/upgrades/${file}`, import.meta.url))

it('upgrade start, status, approve, undo, stop and history', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-upgrade-'))
  const stop = new AbortController()
  const run = (line: string, user = 'alice', signal = new AbortController().signal) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), {
      env: { PUTNEXT_STATE_DIR: folder, PUTNEXT_USER: user },
      signal,
    })
  async function expectLine(line: string, code: number, text: RegExp, user?: string): Promise<string> {
    const { stdout, stderr, ...messages } = await run(line, user)
    expect({ code: messages.code, text: stdout + stderr }, line).toEqual({
      code,
      text: expect.stringMatching(text),
    })
    return stdout
  }
  for (const version of ['1.0.0', '1.1.0', '1.3.0']) {
    const files = { 'main.mjs': example(`shop-${version}.mjs`), 'shop.mjs': example('shop.mjs') }
    const { archive, release } = await makePackage({ kind: 'service', name: 'shop', version, files }, key)
    for (const name of [version, 'unsigned']) writeFileSync(join(folder, `${name}.tgz`), archive)
    writeFileSync(join(folder, `${version}.tgz.minisig`), release.signature)
  }
  writeFileSync(join(folder, 'lab.yaml'), LAB)
  vi.stubEnv('PUTNEXT_STATE_DIR', folder)
  const lab = run('lab up @lab.yaml', 'alice', stop.signal)
  onTestFinished(async () => {
    stop.abort()
    await lab
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  const settled = () =>
    until(async () => (await run('centre status --nodes 3 --wait 5s')).code === 0, 'all is well')
  await settled()

  await expectLine(
    'console web1 -- id',
    1,
    /config set web1 'services.console={shell: true, from: \[127.0.0.1]}'/,
  )
  await expectLine('upgrade start @unsigned.tgz', 77, /not signed/)
  await expectLine('upgrade start @1.0.0.tgz', 0, /^shop 1.0.0: stored/)
  await expectLine('config set role=web services.own.shop=package:shop', 0, /./)
  await settled()
  await expectLine(
    'upgrade start @1.3.0.tgz',
    3,
    /rolled back in stage 1, after 1 of 2 nodes \(web1\): web1 refused it: .*tills is missing/,
  )
  await expectLine('upgrade status --wait', 3, /shop +1.0.0 +2 +web1, web2/)

  const proposed = await expectLine('upgrade start @1.1.0.tgz --all-at-once --watch 1s', 0, /a second user/)
  const [id] = /(?<=approve )\w+/.exec(proposed)!
  await expectLine(`upgrade approve ${id}`, 77, /cannot approve it\n.*PUTNEXT_USER/)
  await expectLine(
    `upgrade approve ${id}`,
    0,
    /shop 1.0.0 -> 1.1.0: done on 2 nodes; no node had any call/,
    'bob',
  )

  await expectLine('upgrade undo --probe web1', 2, /the probe must be an http: URL/)
  await expectLine(
    'upgrade undo --watch 1h --probe http://{address}:8080/ --allow-idle --no-wait',
    0,
    /shop 1.1.0 -> 1.0.0: starting/,
  )
  await expectLine('upgrade stop', 0, /rolled back .*: stopped by .*alice/)
  await expectLine('upgrade stop', 1, /no upgrade runs/)
  await expectLine('lab fault stop web2', 0, /^/)
  await expectLine('upgrade status', 0, /shop +unknown +1 +web2: unknown since \d{4}-.*Z, when it ran 1.1.0/)
  await expectLine(
    'upgrade history',
    0,
    /^ID .*\n1 .*stored.*\n2 .*rolled back.*\n3 .*alice.* and .*bob.*done.*\n4 .*stopped/,
  )
  await expectLine('config label web1 tier=a', 0, /made/, '')
  await expectLine('config history --limit 1', 0, /UTC {2}person:/)
  await expectLine('lab fault kill c', 0, /^/)
  await expectLine('centre status', 1, /the centre up\/c does not answer/)
})
