"""generated_client.py URL TOKEN NAMES: calls each GET operation of the package `generated`, which openapi-python-client has
made. NAMES gives the paths' parameters as JSON. Prints the type of each answer, and some values that the types lead to."""

import importlib
import inspect
import json
import pkgutil
import sys

from generated import AuthenticatedClient
from generated.api import default

url, token, names = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
client = AuthenticatedClient(url, token, raise_on_unexpected_status=True, httpx_args={'trust_env': False})
answers = {}
for module in pkgutil.iter_modules(default.__path__):
    if module.name.startswith('get_'):
        call = importlib.import_module(f'{default.__name__}.{module.name}').sync
        given = {**names, 'key': 'north/lobby', 'field': 'temperature_c'}
        parameters = inspect.signature(call).parameters
        answers[module.name] = call(client=client, **{name: value for name, value in given.items() if name in parameters})
print(
    json.dumps(
        {
            'types': {name: type(answer).__name__ for name, answer in answers.items()},
            'keys': [message.key for message in answers['get_messages'].messages],
            'agents': [agent.name for agent in answers['get_site_details'].serving],
        }
    )
)
