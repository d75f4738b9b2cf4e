/** The stubs that rpcgen wrote in the last release, and the programs that use them. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { freePort } from '../support/free-port.ts'
import { generateAgain, RPC_EXAMPLES } from './stubs.ts'
import { NOT_BUILT, ROOT, run, scratchFolder } from './today.ts'

const FOLDER = scratchFolder('stubs')

/** Compiles the programs in one run, with their own stubs and with today's. @returns the errors */
async function compileAll(): Promise<string> {
  cpSync(RPC_EXAMPLES, join(FOLDER, 'released'), { recursive: true })
  await generateAgain(join(FOLDER, 'again'))
  const settings = {
    extends: './released/tsconfig.json',
    // The declarations of Node and of the package are checked in test/examples/rpc.test.ts.
    compilerOptions: { rootDir: '.', outDir: 'built', skipLibCheck: true },
    include: ['released', 'again'],
  }
  writeFileSync(join(FOLDER, 'tsconfig.json'), JSON.stringify(settings))
  return run(join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', FOLDER, '--checkers', '1').catch(
    error => error.stdout || `${error}`,
  )
}

describe.skipIf(NOT_BUILT !== '')(titleWithSkipReason('released stubs', NOT_BUILT), () => {
  let errors: string
  const clean = (): void => rmSync(FOLDER, { recursive: true, force: true })
  beforeAll(async () => {
    clean()
    errors = await compileAll()
  })
  afterAll(clean)

  it('compile, and so do their programs with what rpcgen writes today', () => {
    expect(errors).toBe('')
  })

  it('call and serve', async () => {
    const program = (name: string): string => join(FOLDER, 'built/released/calculator', name)
    const place = ['--kernel', '--port', String(await freePort())]
    const server = spawn(process.execPath, [program('server.js'), ...place], { cwd: ROOT })
    const exit = once(server, 'exit')
    try {
      await Promise.race([once(server.stdout, 'data'), exit])
      const ask = (...args: string[]) => run(program('client.js'), ...place, '127.0.0.1', ...args)
      expect(await ask('multiply', '6', '7')).toBe('42\n')
      expect(await ask('divide', '1', '0', '--udp')).toBe('1 divided by nothing\n')
      expect(await ask('accumulate', '40', '--at-most-once')).toBe('40\n')
    } finally {
      server.kill('SIGTERM')
      await exit
    }
  })
})
