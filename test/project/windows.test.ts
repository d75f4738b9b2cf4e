/** Windows is imitated: see as-windows.cjs. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { ROOT } from './tree.ts'

const folder = mkdtempSync(join(tmpdir(), 'pn-win-'))
afterAll(() => rmSync(folder, { recursive: true }))
writeFileSync(join(folder, 'lab.yaml'), 'version: 1\nname: x\nnodes: {a: , b: }\nlinks: [a -- b]\n')
writeFileSync(
  join(folder, 'host.mjs'),
  `import { createSocket } from 'node:dgram'
import { connect, createServer } from 'node:net'
import { getSystemErrorName } from 'node:util'

const errorOf = emitter => new Promise(resolve => emitter.on('error', resolve))
export async function errors() {
  createServer(socket => socket.resetAndDestroy()).listen(7)
  createSocket('udp4').bind(7)
  const all = [connect(9, '127.0.0.1'), connect(7, '127.0.0.1'), createServer().listen(7), createSocket('udp4').bind(7)]
  return (await Promise.all(all.map(errorOf))).map(({ code, errno }) => code + ' ' + getSystemErrorName(errno))
}`,
)

const node = (...args: string[]) =>
  spawnSync(process.execPath, ['-r', join(ROOT, 'test/support/as-windows.cjs'), ...args], {
    cwd: folder,
    env: { PATH: process.env['PATH'], TMPDIR: folder },
    encoding: 'utf8',
  })
const putnext = (line: string) => node(join(ROOT, 'dist/cli/main.js'), ...line.split(' '))

describe('on Windows', () => {
  it("the errors of simulate have Node's codes and numbers", () => {
    const program = `import { simulate } from '${join(ROOT, 'dist/simulate/index.js')}'
await simulate(async sim => console.log(...(await (await sim.host('a', './host.mjs')).run(host => host.errors()))))`
    const codes = ['ECONNREFUSED', 'ECONNRESET', 'EADDRINUSE', 'EADDRINUSE']
    expect(node('--input-type=module', '-e', program)).toMatchObject({
      stdout: `${codes.map(code => `${code} ${code}`).join(' ')}\n`,
    })
  })

  it.each(['lab up lab.yaml --mode sim', 'lab status'])('"%s" works', line => {
    expect(putnext(line).status).toBe(0)
  })

  it('doctor advises only what works', () => {
    expect(JSON.parse(putnext('doctor --json').stdout).result.can).toEqual({
      netns: false,
      inproc: false,
      exec: false,
    })
  })

  it.each(['lab up lab.yaml', 'lab up lab.yaml --mode inproc', 'view lab.yaml', 'exec -- true'])(
    '"%s" is refused, and names WSL 2',
    line => {
      expect(putnext(line)).toMatchObject({ stdout: '', stderr: expect.stringMatching(/hint: use WSL 2\n$/) })
    },
  )
})
