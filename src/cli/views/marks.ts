/** The marks for success and failure, as words if the locale isn't UTF-8. */
export const marks = ({ LC_ALL, LC_CTYPE, LANG }: NodeJS.ProcessEnv = process.env) =>
  /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '') ? { ok: '✔', failed: '✖' } : { ok: 'ok', failed: 'FAILED' }
