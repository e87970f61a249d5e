import { afterAll, afterEach, beforeAll } from '@jest/globals'
import nock from 'nock'

/** Lets nock intercept HTTP for this test file. Other requests fail, except to loopback. */
export const useNock = (): void => {
  beforeAll(() => {
    if (!nock.isActive()) nock.activate()
    nock.disableNetConnect()
    nock.enableNetConnect(/^127\.|^localhost/)
  })
  afterEach(() => nock.cleanAll())
  afterAll(() => {
    nock.enableNetConnect()
    nock.restore()
  })
}
