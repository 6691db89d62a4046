"""What an agent reads, in Brazilian Portuguese. The wording is model-written.

Names of tools and arguments, SQL, and the messages of a database engine are not translated.
"""

from typing import Any

SYSTEM = (
    "Você responde a perguntas sobre um banco de dados {engine}. Chame uma ferramenta por turno. Leia o esquema das "
    "tabelas de que precisar e teste uma consulta se não tiver certeza. Depois chame {final_answer}: com uma consulta, "
    "com os sentidos possíveis se a pergunta tiver vários, ou com o que falta se o banco não contiver a resposta."
)
STEPS = {
    "system": (
        "Você responde a perguntas sobre um banco de dados {dialect} com ferramentas. Faça exatamente uma chamada de "
        "ferramenta por turno e não escreva mais nada.\n"
        "1. Chame get_table_schema com as tabelas listadas de que precisar.\n"
        "2. Compare a pergunta com as colunas delas. Se uma coluna necessária não existir, chame final_answer com "
        "outcome unanswerable. Se duas colunas servirem igualmente, chame final_answer com outcome clarify.\n"
        "3. Caso contrário, chame final_answer com outcome sql e uma consulta SELECT, nunca as linhas dela. Selecione "
        "apenas as colunas que a pergunta pede. Use execute_sql apenas se não tiver certeza."
    ),
    "user": "Tabelas: {schema}\n{evidence?}\nPergunta: {question}",
}
"""The texts of prompt=agent_steps."""
PHRASES = {
    "error: ": "erro: ",
    "Database:": "Banco de dados:",
    "Question:": "Pergunta:",
    " and {} more": " e mais {}",
    "{} rows": "{} linhas",
    ", sorted for display": ", ordenadas para exibição",
    ", the first {} are shown": ", as primeiras {} são mostradas",
    "error: there is no table {}, but {}": "erro: não existe a tabela {}, mas existem {}",
    "not found: {}": "não encontrado: {}",
    "either {} or {}": "ou {} ou {}",
    "This query runs: {}": "Esta consulta funciona: {}",
    "no tool was called": "nenhuma ferramenta foi chamada",
    "no tool was called: write {}": "nenhuma ferramenta foi chamada: escreva {}",
    "the call is no JSON: {}": "a chamada não é JSON: {}",
    "{} must follow the call, and nothing else": "{} deve vir depois da chamada, e nada mais",
    "there is no tool {}, only {}": "não existe a ferramenta {}, apenas {}",
    "{}": "argumentos inválidos: {}",
    "You have made this call before.": "Você já fez esta chamada.",
    "Only the first of {} calls was made.": "Apenas a primeira de {} chamadas foi feita.",
    "This call was not made.": "Esta chamada não foi feita.",
    "The user means: {}": "O usuário quer dizer: {}",
    "The user has nothing to add.": "O usuário não tem nada a acrescentar.",
    "The rest is cut off.": "O restante foi cortado.",
    "turns left: {}": "turnos restantes: {}",
}
"""By their English. "{}" alone surrounds what the validation of arguments says."""
TOOLS: dict[str, dict[str, Any]] = {
    "get_table_schema": {
        "description": "Mostra as colunas, as chaves, valores de exemplo e o número de linhas de tabelas.",
        "arguments": {"tables": "Nomes de tabelas."},
    },
    "execute_sql": {
        "description": "Executa uma consulta SQL de leitura e mostra as primeiras linhas do resultado.",
        "arguments": {"sql": "A consulta.", "rows": "Número máximo de linhas a mostrar."},
    },
    "final_answer": {
        "description": "Encerra a conversa.",
        "arguments": {
            "outcome": "sql: uma consulta responde à pergunta. clarify: a pergunta tem vários sentidos possíveis. "
            "unanswerable: o banco de dados não contém a resposta.",
            "sql": "Para sql: a consulta.",
            "options": "Para clarify: os sentidos possíveis, pelo menos dois.",
            "missing": "Para unanswerable: o que falta no banco de dados.",
            "question": "Para clarify: a sua pergunta ao usuário.",
            "reason": "Para unanswerable: o motivo.",
        },
    },
}
