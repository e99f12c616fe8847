image: till:1
