/** A name is public or private, and the manual describes each public one. */
import { basename } from 'node:path'
import { expect, it } from 'vitest'
import { namesDeclaredBy } from '../../scripts/project/build/exported-names.mjs'
import { filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'
import { readApi, sourceFile } from '../support/api.ts'
import { apiPages } from '../support/api-pages.ts'
import { membersOf } from '../support/api-signatures.ts'
import { API_PAGES } from '../support/entry-points.ts'
import { ROOT } from './tree.ts'

const API = readApi()
const distinct = (texts: readonly string[]): string[] => [...new Set(texts)]

/** Tags alone do not describe anything. */
const isDescribed = (comment: string): boolean => /\/\*\*[\s*]*(?:[^\s*@]|@(?:param|returns))/.test(comment)

it('each export has a doc comment', () => {
  const bare = API.filter(({ comment }) => !isDescribed(comment))
  expect(distinct(bare.map(({ path, declaredAs }) => `${path}: ${declaredAs}`))).toEqual([])
})

it('each member of an exported class has a doc comment, or is marked as internal', () => {
  const classes = API.filter(({ isClass }) => isClass)
  const bare = classes.flatMap(({ declaredAs, members }) =>
    members
      .filter(member => member.name !== 'constructor' && !member.isOverride)
      .filter(({ comment }) => !isDescribed(comment) && !comment.includes('@internal'))
      .map(({ name }) => `${declaredAs}.${name}`),
  )
  expect(distinct(bare)).toEqual([])
})

it('no export is private', () => {
  expect(API.filter(({ comment }) => comment.includes('@internal')).map(({ name }) => name)).toEqual([])
})

it('a private type that a page shows does not have the name of an export', () => {
  const published = new Set(API.map(({ name }) => name))
  const misleading = API.flatMap(({ name, path, statements }) => {
    const shown = statements.flatMap(statement => membersOf({ path, statement }, new Set()))
    const words = new Set(shown.flatMap(({ code }) => code.match(/\b[A-Z]\w+/g) ?? []))
    return sourceFile(path)
      .body.filter(statement => !API.some(({ statements }) => statements.includes(statement)))
      .flatMap(namesDeclaredBy)
      .filter(local => words.has(local) && published.has(local))
      .map(local => `${name} shows ${local} of ${path}`)
  })
  expect(distinct(misleading)).toEqual([])
})

it('the manual and its examples import only exported names', () => {
  const taught = new Set(API.map(({ entry, name }) => `${entry}: ${name}`))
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

  // An example runs only if it reaches a page: it must stand on an export, and import that name.
  const sources = filesUnder(ROOT, 'src', /(?<!\.test)\.ts$/).map(path => readSource(ROOT, path))
  const written = sources.join('').match(/\* @example\b/g) ?? []
  expect([...pages.values()].join('').match(/^## Example of /gm)).toHaveLength(written.length)
})
