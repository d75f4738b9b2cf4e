/** The changelog is for users: after its highlights, each release has the changes that can hurt first. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { VERSIONS } from '../released/files.mjs'

const HEADINGS = ['Highlights', 'Before you upgrade', 'Added', 'Changed', 'Fixed']

const read = (name: string): string => readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8')
const releases = read('CHANGELOG.md')
  .split(/^## /m)
  .slice(1)
  .map(text => ({ name: text.slice(0, text.indexOf('\n')), text }))

it('the changelog has every release, the latest first, and that is the version of the package', () => {
  const names = releases.map(({ name }) => name)
  expect(names.slice(names[0] === 'Unreleased' ? 1 : 0)).toEqual(VERSIONS.toReversed())
  expect(JSON.parse(read('package.json')).version).toBe(VERSIONS.at(-1))
})

describe.each(releases)('the changes of $name', ({ text }) => {
  it('are lists under the known headings, in their order', () => {
    const [before, ...parts] = text.split(/^#+ /m)
    const headings = parts.map(part => part.slice(0, part.indexOf('\n')))
    expect(before!.trim()).not.toContain('\n')
    expect(headings).toEqual(HEADINGS.filter(heading => headings.includes(heading)))
    for (const part of parts) expect(part).toMatch(/^- /m)
  })
})
