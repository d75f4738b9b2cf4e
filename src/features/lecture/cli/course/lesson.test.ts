import { describe, expect, it } from 'vitest'
import { parseLesson } from './lesson.ts'

const README = `# Leases

## The claim

A **lease** ends by *itself*, see [the \`guide\`](../a.md#b).
Its end is \`now * 2 * [a](b)\`, and 2 * 3 is 6. ![a picture](p.png)

- one
  goes on
- two

| lab | shows |
| --- | --- |
| \`a\` | loss |

\`\`\`sh
putnext course start leases

putnext course check
\`\`\`

## Question

Why?

<details><summary>Answer</summary>

First.

Second.

</details>
`

describe('course/lesson', () => {
  it.each(['\n', '\r\n'])('makes plain paragraphs of each section, with lines that end in %j', end => {
    expect(parseLesson(README.replaceAll('\n', end))).toEqual({
      title: 'Leases',
      steps: [
        {
          heading: 'The claim',
          text: [
            'A lease ends by itself, see the `guide`. Its end is `now * 2 * [a](b)`, and 2 * 3 is 6.',
            '• one goes on',
            '• two',
            '`a` — loss',
            '`putnext course start leases`',
            '`putnext course check`',
          ],
        },
        { heading: 'Question', text: ['Why?'], answer: ['First.', 'Second.'] },
      ],
    })
  })
})
