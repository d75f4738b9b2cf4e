import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { nodeHooks } from '../node-feature.ts'
import { CANNOT_VERIFY } from '../security.ts'
import { checkModules } from './check-modules.ts'

describe('a build without a feature that verifies signatures', () => {
  const trusted = [`RW${'A'.repeat(54)}`]

  beforeEach(() => {
    const feature = nodeHooks(FEATURES).find(({ security }) => security !== undefined) ?? {
      security: undefined,
    }
    const { security } = feature
    Object.assign(feature, { security: undefined })
    onTestFinished(() => void Object.assign(feature, { security }))
  })

  it('refuses a file with modules.trusted', () => {
    expect(() => checkNodeConfig({ version: 1, name: 'n1', modules: { trusted } })).toThrow(CANNOT_VERIFY)
  })

  it('runs no code for a configuration that asks for signatures and was checked elsewhere', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-unsigned-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const ran = join(directory, 'ran')
    writeFileSync(
      join(directory, 'm.mjs'),
      `(await import('node:fs')).writeFileSync(${JSON.stringify(ran)}, '')`,
    )
    const signing = { trusted, allowOlder: false, versions: 'versions.json' }
    const config = { ...checkNodeConfig({ version: 1, name: 'n1', modules: ['m.mjs'] }), signing }
    await expect(Node.start(config, { directory, shim: null })).rejects.toThrow(CANNOT_VERIFY)
    await expect(checkModules(FEATURES, config.modules, {}, directory, signing)).rejects.toThrow(
      CANNOT_VERIFY,
    )
    expect(existsSync(ran)).toBe(false)
  })
})
