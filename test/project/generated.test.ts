// @module-tag short
/** What rpcgen made of our interface files is current. `npx vitest run test/project/generated.test.ts -u` writes it anew. */
import { readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { describe, expect, it } from 'vitest'
import { analyze } from '../../src/distributed/rpc/idl/analyze.ts'
import { generate } from '../../src/distributed/rpc/idl/generate.ts'

const ROOT = join(import.meta.dirname, '../..')

/** Interfaces of others, which users find among the examples. */
const PUBLIC = {
  'docs/examples/rpc/nfs3.x': 'src/features/nfs/service/protocol',
  'docs/examples/rpc/mount3.x': 'src/features/nfs/service/protocol',
}

const own = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' })
  .filter(path => path.endsWith('.x'))
  .map(path => [join('src', path), dirname(join('src', path))] as const)

describe.each([...own, ...Object.entries(PUBLIC)])('what is generated from %s', (path, folder) => {
  const file = basename(path)
  const { interface: found, problems } = analyze([
    { name: file, text: readFileSync(join(ROOT, path), 'utf8') },
  ])
  const specifiers = {
    xdr: relative(folder, 'src/distributed/rpc/xdr/index.ts'),
    rpc: relative(folder, 'src/distributed/rpc/stubs.ts'),
  }
  const files = found === null ? [] : [...generate(found, { file, specifiers, oneFile: true })]

  it('has no errors and no warnings', () => {
    expect(problems).toEqual([])
    expect(files).not.toEqual([])
  })

  it.each(files)('%s is what rpcgen makes of it, to the byte', async (name, made) => {
    await expect(made).toMatchFileSnapshot(join(ROOT, folder, name))
  })
})
