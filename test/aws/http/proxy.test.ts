import { describe, expect, test } from '@jest/globals'
import { NoAccess } from '../../../src/aws/failure.js'
import { connectionError } from '../../../src/aws/http/connection-error.js'
import { proxyFor } from '../../../src/aws/http/proxy.js'
import { wordedFailure } from '../../helpers/aws-failure.js'

const HOST = 'cloudhsmv2.eu-west-1.amazonaws.com'
const to = (url: string) => {
  const { protocol, hostname, port } = new URL(url)
  return { protocol, hostname, port: port === '' ? undefined : Number(port) }
}
const chosen = (url: string, env: NodeJS.ProcessEnv): string | null => {
  const proxy = proxyFor(to(url), env)
  return proxy === null ? null : `${proxy.url.origin} (${proxy.variable})`
}

describe('the proxy of a request', () => {
  test.each([
    [
      'chosen by its scheme',
      { HTTPS_PROXY: 'http://s:1', HTTP_PROXY: 'http://p:1' },
      'http://s:1 (HTTPS_PROXY)',
    ],
    [
      'taken from the lowercase variable first',
      { HTTPS_PROXY: 'http://a:1', https_proxy: 'b:2' },
      'http://b:2 (https_proxy)',
    ],
    [
      'none if the lowercase variable is empty',
      { HTTPS_PROXY: 'http://a:1', https_proxy: '' },
      null,
    ],
    [
      'not taken from HTTP_PROXY or ALL_PROXY for HTTPS',
      { HTTP_PROXY: 'http://p:1', ALL_PROXY: 'http://p:1' },
      null,
    ],
  ])('the proxy of a request is %s', (_, env, proxy) => {
    expect(chosen(`https://${HOST}`, env)).toBe(proxy)
  })

  test.each([
    ['*', `https://${HOST}`, true],
    ['amazonaws.com', `https://${HOST}`, true],
    ['.AmazonAWS.com', `https://${HOST}`, true],
    ['example.com, *.amazonaws.com', `https://${HOST}`, true],
    ['onaws.com', `https://${HOST}`, false],
    [`${HOST}:443`, `https://${HOST}`, true],
    [`${HOST}:8443`, `https://${HOST}`, false],
    ['10.0.0.0/8', 'https://10.1.2.3', true],
    ['10.0.0.0/8', 'https://11.1.2.3', false],
    ['10.1.2.3:4566', 'https://10.1.2.3:4566', true],
    ['fd00::/8', 'https://[fd00::5]:4566', true],
    ['::1', 'https://[::1]:4566', true],
    ['10.0.0.0/nonsense', 'https://10.1.2.3', false],
    ['', `https://${HOST}`, false],
  ])('with NO_PROXY=%s, %s bypasses the proxy: %s', (noProxy, url, bypasses) => {
    expect(chosen(url, { https_proxy: 'p:1', NO_PROXY: noProxy }) === null).toBe(bypasses)
  })

  test("a proxy URL loses its password, and an invalid one isn't repeated", () => {
    const proxy = proxyFor(to(`https://${HOST}`), {
      HTTPS_PROXY: 'http://me:TEST-SECRET%3A@p:3128',
    })
    expect([proxy?.url.href, proxy?.authorization]).toEqual([
      'http://p:3128/',
      `Basic ${Buffer.from('me:TEST-SECRET:').toString('base64')}`,
    ])
    for (const HTTPS_PROXY of ['socks5://me:TEST-SECRET@p:1', 'http://me:TEST-SECRET@p:port'])
      expect(() => proxyFor(to(`https://${HOST}`), { HTTPS_PROXY })).toThrow(
        new NoAccess({ reason: 'invalid-proxy', variable: 'HTTPS_PROXY' }),
      )
  })
})

test('an unknown host in an unknown Region suggests the nearest Region, and otherwise a proxy', () => {
  const error = Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' })
  const errorIn = (region: string) =>
    connectionError(error, to(`https://dynamodb.${region}.amazonaws.com`), {
      proxy: null,
      caBundle: null,
    })
  expect(errorIn('eu-wset-1').code).toBe('ENOTFOUND')
  expect(wordedFailure(errorIn('eu-wset-1'))).toMatchObject({
    message: "can't find dynamodb.eu-wset-1.amazonaws.com",
    advice: expect.arrayContaining(['Did you mean eu-west-1?']),
  })
  expect(wordedFailure(errorIn('eu-west-1')).advice).toEqual([
    expect.stringContaining('set HTTPS_PROXY'),
  ])
})
