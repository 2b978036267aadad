import { openApiDocument } from './openapi.js';
import { ROUTES } from './plain-api.js';

interface Document {
  paths: Record<string, Record<string, { parameters: { in: string; name: string }[] }>>;
}

test('the document has exactly the routes, methods and query parameters of the server', () => {
  const documented = Object.entries((openApiDocument() as Document).paths).flatMap(([path, item]) =>
    Object.entries(item).map(([method, { parameters }]) => {
      const names = parameters.filter((one) => one.in === 'query').map(({ name }) => name);
      return `${method.toUpperCase()} ${path} ${names.join()}`;
    }),
  );
  const routes = ROUTES.filter(({ path }) => path !== '/api/openapi.json');
  const served = routes.flatMap(({ path, hasKey, methods }) =>
    Object.entries(methods).flatMap(([method, { parameters }]) => [
      `${method} ${path}${hasKey ? '/{key}' : ''} ${parameters.join()}`,
      ...(hasKey ? [`${method} ${path} ${['key', ...parameters].join()}`] : []),
    ]),
  );
  expect(documented.sort()).toEqual(served.sort());
});
