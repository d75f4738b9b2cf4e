import { expect, it } from 'vitest'
import { csvLine } from './csv.ts'

it('base/csv: quotes only the fields that need it, and leaves missing values empty', () => {
  expect(csvLine(['a->b', 0, null, undefined, false, 'a,b', 'say "x"', 'two\nlines'])).toBe(
    'a->b,0,,,false,"a,b","say ""x""","two\nlines"\n',
  )
})
