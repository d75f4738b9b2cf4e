/** How a measuring process receives commands and answers them: see `AskedProcess`. */

/** Reports that the process is ready. The process exits when its parent does. */
export function answerQuestions<Question>(answer: (question: Question) => Promise<unknown>): void {
  process.on('message', (question: Question) => {
    answer(question).then(
      value => process.send!({ value }),
      (error: unknown) => process.send!({ error: String(error) }),
    )
  })
  process.on('disconnect', () => process.exit(0))
  process.send!({ value: 'ready' })
}
