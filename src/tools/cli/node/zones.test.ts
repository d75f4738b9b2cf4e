/** Commands take link-local addresses with the name of the node's link, in URLs as RFC 6874 writes them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type RunOptions, runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { HANG_S, until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { readUrl, zoneOf } from '../traffic/curl-arguments.ts'

let directory: string
let stop: AbortController
let ended: Promise<Said>

const run = (line: string, options: RunOptions = {}): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory },
    ...options,
  })

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-zones-'))
  mkdirSync(join(directory, 'www'))
  writeFileSync(join(directory, 'www', 'file.txt'), 'a file\n')
  const file = join(directory, 'n1.yaml')
  writeFileSync(
    file,
    'version: 1\nname: n1\narena: {size: 16MiB}\nservices: {echo: true, files: {directory: www}}\n' +
      'links: [{name: w0, driver: wire, wire: a, addresses: ["fe80::1/64"]}, {name: w1, driver: wire, wire: b, addresses: ["fe80::1/64"]}]\n' +
      'routes: [{to: "fd00::/64", via: "fe80::9%w1"}]\n',
  )
  stop = new AbortController()
  ended = run(`node run ${file}`, { signal: stop.signal })
  await until(async () => (await run('node status n1')).code === 0, 'the node runs')
})

afterEach(async () => {
  stop.abort()
  expect(await ended).toMatchObject({ code: 0 })
  rmSync(directory, { recursive: true })
})

it('ping, nc and curl', async () => {
  expect((await run(`ping n1 fe80::1%w1 -c 1 -W ${HANG_S}s`)).stdout).toContain('from fe80::1%w1')
  for (const udp of ['', ' -u -w 300ms'])
    expect(await run(`nc n1 fe80::1%w1 7${udp} --json`, { stdin: 'hello' })).toMatchObject({ code: 0 })
  for (const url of ['http://[fe80::1%25w1]/file.txt', '[fe80::1%w1]/file.txt'])
    expect(await run(`curl n1 ${url}`)).toMatchObject({ code: 0, stdout: 'a file\n' })
  const { code, stderr } = await run('curl n1 http://[fe80::1%25west]/')
  expect(code).not.toBe(0)
  expect(stderr).toContain('fe80::1%west')
  expect(stderr).toContain('links: lo, w0, w1')
})

it('a zone in a URL, and what is none', () => {
  expect(zoneOf('http://me:secret@[fe80::1%25eth0]:8080/a%25b')).toBe('eth0')
  expect(readUrl('http://me:secret@[fe80::1%25eth0]:8080/a%25b').href).toBe(
    'http://me:secret@[fe80::1]:8080/a%25b',
  )
  for (const url of ['http://[fe80::1]/a%25w0]', 'http://host/[fe80::1%25w0]', 'http://10.0.0.1/%25'])
    expect(zoneOf(url)).toBeNull()
})
