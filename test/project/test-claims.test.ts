// @module-tag short
import { expect, it } from 'vitest'
import { judgeClaims } from '../../scripts/project/test/claims.mjs'
import { BOOTS, TOOLING } from '../../scripts/project/test/files.mjs'

const IN_CI = '[store](../../test/store/store.test.ts)'
const BOOT = `[boot](../../${BOOTS[0]})`

it.each([
  [IN_CI, 0],
  [`${IN_CI}; with \`--release\` also ${BOOT}`, 0],
  ['', 1],
  ['[a script](../../scripts/measure/soak-store)', 1],
  [BOOT, 1],
  [`${IN_CI}, [mistakes](../../${TOOLING[0]})`, 1],
  [`\`--release\`: ${BOOT}`, 1],
  [`${IN_CI}, ${BOOT}`, 1],
])('a guarantee shown by "%s" has %i problems', (shownBy, problems) => {
  const table = `# Stores\n\n| guarantee | shown by |\n| --- | --- |\n| **Durable** | ${shownBy} |\n`
  expect(judgeClaims('docs/reference/guarantees.md', table)).toHaveLength(problems)
  expect(judgeClaims('docs/distributed/cluster-services.md', table)).toHaveLength(problems)
})

it.each([
  ['[A test](../test/interop/guide/guide.test.ts) runs these commands.', 0],
  ['Write a test for your module.', 0],
  ['A test runs this.', 1],
  ['Tests run all commands of this page.', 1],
  ['These commands are run by a test.', 1],
  [`[A test](../${BOOTS[0]}) runs these commands.`, 1],
  [`A test runs this.\n\n${IN_CI}`, 1],
])('a guide that says "%s" has %i problems', (text, problems) => {
  expect(judgeClaims('docs/guide.md', text)).toHaveLength(problems)
})
