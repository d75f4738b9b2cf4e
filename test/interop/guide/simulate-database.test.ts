/** Runs the part of docs/guides/simulate.md that needs PostgreSQL. */
import { existsSync } from 'node:fs'
import { describe, it } from 'vitest'
import { postgres } from '../../../src/entry/simulate.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { edit, expectAsInGuide, GUIDE, node, useProject } from '../../simulate/guide-project.ts'

const isInstalled = postgres().programs.some(path => existsSync(path) || findProgram([path]))
const reason = missing('shim') || (isInstalled ? '' : 'there is no PostgreSQL')

describe.skipIf(reason)(titleWithSkipReason("the guide's database", reason), () => {
  useProject('prebuilds')

  it('keeps a row locked, until it has the setting', () => {
    expectAsInGuide('node --test bank.test.js', node(1, ['--test', 'bank.test.js']))
    edit('bank.test.js', 'settings = {}', /`(settings = .*?)`/.exec(GUIDE)![1]!)
    node(0, ['--test', 'bank.test.js'])
  })
})
