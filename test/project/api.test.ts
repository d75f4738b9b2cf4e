/** Each exported name is supported or kept, and the manual teaches the supported ones. */
import { basename } from 'node:path'
import { expect, it } from 'vitest'
import { filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'
import { isKept, readApi } from '../support/api.ts'
import { apiPages } from '../support/api-pages.ts'
import { API_PAGES } from '../support/entry-points.ts'
import { ROOT } from './tree.ts'

const API = readApi()
const supported = API.filter(({ notice }) => notice === '')
const distinct = (texts: readonly string[]): string[] => [...new Set(texts)]

/** Tags alone do not describe anything. */
const isDescribed = (comment: string): boolean => /\/\*\*[\s*]*(?:[^\s*@]|@(?:param|returns))/.test(comment)

it('each supported name has a doc comment', () => {
  const bare = supported.filter(({ comment }) => !isDescribed(comment))
  expect(distinct(bare.map(({ path, declaredAs }) => `${path}: ${declaredAs}`))).toEqual([])
})

it('each member of a supported class has a doc comment, or is marked as kept or internal', () => {
  const classes = supported.filter(({ isClass }) => isClass)
  const bare = classes.flatMap(({ declaredAs, members }) =>
    members
      .filter(member => member.name !== 'constructor' && !member.isOverride && !isKept(member))
      .filter(({ comment }) => !isDescribed(comment) && !comment.includes('@internal'))
      .map(({ name }) => `${declaredAs}.${name}`),
  )
  expect(distinct(bare)).toEqual([])
})

it('no export is private, and no member is both private and kept', () => {
  const offered = API.flatMap(one => [one, ...one.members.filter(isKept)])
  expect(offered.filter(({ comment }) => comment.includes('@internal')).map(({ name }) => name)).toEqual([])
})

it('a name has one status in all entry points, since its declaration carries the notice', () => {
  const notices = new Map(API.map(({ path, declaredAs, notice }) => [`${path} ${declaredAs}`, notice]))
  const odd = API.filter(({ path, declaredAs, notice }) => notices.get(`${path} ${declaredAs}`) !== notice)
  expect(odd.map(({ entry, name }) => `${entry}: ${name}`)).toEqual([])
})

it('the codecs of the store are kept, and point to the client', () => {
  const codecs = API.filter(({ entry, name }) => entry === 'putnext/store' && name.endsWith('Xdr'))
  expect(codecs).toHaveLength(102)
  expect(distinct(codecs.map(({ notice }) => notice))).toEqual([
    expect.stringMatching(/^@deprecated .*`StoreClient`/),
  ])
})

it('the manual and its examples import only supported names', () => {
  const taught = new Set(supported.map(({ entry, name }) => `${entry}: ${name}`))
  const imports = ['README.md', ...filesUnder(ROOT, 'docs', /\.(md|[cm]?[jt]s)$/)].flatMap(path =>
    [...readSource(ROOT, path).matchAll(/^import (?:type )?\{([^}]*)\} from '(putnext[^']*)'/gm)].flatMap(
      ([, names, entry]) =>
        [...names!.matchAll(/(?:^|,)\s*(?:type )?(\w+)/g)].map(([, name]) => ({
          path,
          name: `${entry}: ${name}`,
        })),
    ),
  )
  expect(imports.length).toBeGreaterThan(300)
  expect(imports.filter(({ name }) => !taught.has(name))).toEqual([])
})

it('the manual has a page for each entry point, with every example (-u writes them anew)', async () => {
  const pages = apiPages(API)
  for (const [name, text] of pages) await expect(text).toMatchFileSnapshot(`../../${API_PAGES}/${name}`)
  const stale = filesUnder(ROOT, API_PAGES, /./).filter(path => !pages.has(basename(path)))
  expect(stale).toEqual([])

  // An example runs only if it reaches a page: it must stand on a supported export, and import that name.
  const sources = filesUnder(ROOT, 'src', /(?<!\.test)\.ts$/).map(path => readSource(ROOT, path))
  const written = sources.join('').match(/\* @example\b/g) ?? []
  expect([...pages.values()].join('').match(/^## Example of /gm)).toHaveLength(written.length)
})
